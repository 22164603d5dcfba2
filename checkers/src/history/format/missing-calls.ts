import { isNemesis } from './clients.ts';
import type { RecordedEvent } from './recorded-event.ts';
import { isSteps } from './jepsen-translator.ts';

/** The call time of an operation whose call was not recorded. */
export const UNKNOWN_CALL_TIME: number = -Infinity;

/**
 * Adds calls to a history of transactions that has none. Elle's examples, and histories written by hand after
 * them, often contain only completions:
 *
 * ```
 * {:process 0, :type :ok, :value [[:append :x 1] [:r :y [1]]]}
 * {:process 1, :type :ok, :value [[:r :x [1]]]}
 * ```
 *
 * Each transaction began at some time after the previous one of its process. The added call is placed
 * directly after that one, with the time {@link UNKNOWN_CALL_TIME}, so that no real-time order is derived
 * from it. A history with any recorded call, or with other operations than transactions, is returned
 * unchanged.
 */
export function addMissingCalls(events: readonly RecordedEvent[]): readonly RecordedEvent[] {
  const clientEvents = events.filter(isClientEvent);
  if (clientEvents.length === 0) return events;
  if (!clientEvents.every(({ type, value }) => type !== 'invoke' && isSteps(value))) return events;
  const nextOfProcess = new Map<RecordedEvent, RecordedEvent>();
  const latestByProcess = new Map<unknown, RecordedEvent>();
  const firstEvents: RecordedEvent[] = [];
  for (const event of clientEvents) {
    const { process = 0 } = event;
    const before = latestByProcess.get(process);
    if (before) nextOfProcess.set(before, event);
    else firstEvents.push(event);
    latestByProcess.set(process, event);
  }
  return [
    ...firstEvents.map(callOf),
    ...events.flatMap((event) => {
      const following = nextOfProcess.get(event);
      return following ? [event, callOf(following)] : [event];
    }),
  ];
}

function isClientEvent({ process, type, value }: RecordedEvent): boolean {
  if (type === 'mark') return false;
  return typeof process === 'number' || (!isNemesis(process) && (type !== 'info' || isSteps(value)));
}

/** The call of a transaction: its steps, without the results of reads. */
function callOf(event: RecordedEvent): RecordedEvent {
  const steps = (event.value as readonly (readonly unknown[])[]).map(([f, key, value]) => [
    f,
    key,
    f === 'r' || f === 'read' ? null : value,
  ]);
  return { ...event, type: 'invoke', time: UNKNOWN_CALL_TIME, value: steps };
}
