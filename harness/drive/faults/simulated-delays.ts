/** Controls and records what the simulation does to a cluster apart from the faults. */
import type { Tolerated } from '../../fault.ts';
import { ignoringFullDisk } from '../../record/full-disk.ts';
import type { RareDelay } from '../../runtime.ts';
import type { DriveRequest } from '../request.ts';

/** Records the conditions of a simulated run. It does nothing on real nodes. */
export function recordConditions({ cluster: { conditions }, recorder }: DriveRequest): void {
  if (conditions === undefined) return;
  const { delayMs, jitterMs, syncMs } = conditions;
  const share = (fraction: number | undefined, what: string): string[] =>
    fraction ? [`${Math.round(100 * fraction)} % of ${what}`] : [];
  const clauses = [
    `messages take ${delayMs} to ${delayMs + jitterMs} ms`,
    `syncs take ${syncMs} ms`,
    ...share(conditions.lossFraction, 'datagrams are lost'),
    ...share(conditions.duplicateFraction, 'datagrams arrive twice'),
    ...share(conditions.splitFraction, 'socket writes arrive in two parts'),
    ...share(conditions.slowJobFraction, 'thread pool jobs wait for a CPU'),
  ];
  recorder.annotate('conditions', new Intl.ListFormat('en-GB').format(clauses), { details: conditions });
}

/**
 * Lets the simulation delay a few messages and disk syncs, from the start of the first planned fault to the end of the
 * last one, and records each delay. Each kind of delay is enabled only if both the system and the workload tolerate it.
 */
export async function delayDuringFaults(
  { plan, cluster: { delays }, time, recorder }: DriveRequest,
  tolerated: ReadonlySet<Tolerated>,
  signal: AbortSignal,
): Promise<void> {
  if (delays === undefined || plan.faults.length === 0) return;
  delays.onDelay = (delay) => {
    const details = { of: delay.of, until: time.now() + Math.ceil(delay.ms * 1e6) };
    ignoringFullDisk(() => recorder.annotate('delay', describe(delay), { nodes: delay.nodes, details }));
  };
  const from = Math.min(...plan.faults.map(({ atMs }) => atMs));
  const until = Math.max(...plan.faults.map(({ atMs, durationMs }) => atMs + durationMs));
  try {
    await time.sleep(from, signal);
    const messages = tolerated.has('cut') && tolerated.has('shape');
    delays.allowed = { messages, syncs: tolerated.has('pause') };
    await time.sleep(until - from, signal);
  } catch {
    // The sleep was aborted because the phase has ended.
  }
  delays.allowed = { messages: false, syncs: false };
}

function describe(delay: RareDelay): string {
  const [from, to] = delay.nodes;
  if (delay.of === 'sync') return `the syncs of ${from} take up to ${Math.ceil(delay.syncMs)} ms`;
  const late = `“${delay.message}” from ${from} to ${to} arrives up to ${Math.ceil(delay.ms)} ms late`;
  return delay.of === 'connection' ? `${late}, and its connection breaks` : late;
}
