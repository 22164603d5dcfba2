import { isNemesis } from './clients.ts';
import { type PlacedEvent, isSteps, type JepsenMap } from './jepsen.ts';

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
export function addMissingCalls(events: readonly PlacedEvent[]): readonly PlacedEvent[] {
  const clientEvents = events.filter(({ map }) => isClientEvent(map));
  if (!clientEvents.every(({ map: { type, value } }) => type !== 'invoke' && isSteps(value))) return events;
  const nextOfProcess = new Map<PlacedEvent, PlacedEvent>();
  const latestByProcess = new Map<unknown, PlacedEvent>();
  const firstEvents: PlacedEvent[] = [];
  for (const event of clientEvents) {
    const { process = 0 } = event.map;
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

function isClientEvent({ process, type, value }: JepsenMap): boolean {
  return typeof process === 'number' || (!isNemesis(process) && (type !== 'info' || isSteps(value)));
}

/** The call of a transaction: its steps, without the results of reads. */
function callOf({ map, position: place }: PlacedEvent): PlacedEvent {
  const steps = (map['value'] as readonly (readonly unknown[])[]).map(([f, key, value]) => [
    f,
    key,
    f === 'r' || f === 'read' ? null : value,
  ]);
  return { map: { ...map, type: 'invoke', time: UNKNOWN_CALL_TIME, value: steps }, position: place };
}
