import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkTrace, type TraceEvent, type Verdict } from 'knossos-js';
import type { Recorder } from '../record/recorder.ts';
import { readLogLines } from '../report/node-logs.ts';
import type { LoggedEvent } from '../system.ts';
import type { PreparedTest } from './prepare.ts';

/** The search runs in this thread, and must not exhaust its heap. */
const MAX_BYTES = 2 ** 29;

/**
 * Check the events in the nodes' logs against the system's specification, if it has one. Writes them to `trace.jsonl`, and the verdict to
 * the history as a mark. The nodes must have ended, so that no log has the effect of an event that another one still lacks.
 */
export async function checkLogs(
  { system, settings, plan }: PreparedTest,
  folder: string,
  recorder: Recorder,
): Promise<void> {
  const specification = system.specification?.(settings);
  if (specification === undefined) return;
  const check = `specification ${specification.name}`;
  const record = (found: Pick<Verdict, 'valid' | 'reason' | 'facts'>): void =>
    void recorder.mark('checked', check, { details: { ...found } });
  try {
    const { lines, isComplete } = await readLogLines(folder, plan.nodes);
    if (!isComplete) {
      const reason =
        'a log is too long to be read whole; shorten the run, or raise LABRYS_MAX_LOG up to 60MB';
      return record({ valid: 'unknown', reason, facts: {} });
    }
    const logged = lines.flatMap(({ node, at, text }) => {
      const event = (system.traceEvent ?? eventIn)(text);
      return event ? { at, event: { time: at * 1000, ...event, node } as TraceEvent } : [];
    });
    const events = logged.map(({ event }) => event);
    writeFileSync(join(folder, 'trace.jsonl'), events.map((event) => `${JSON.stringify(event)}\n`).join(''));
    const { valid, reason, facts, anomalies } = checkTrace(specification, events, {
      nodes: plan.nodes,
      seconds: plan.check.seconds,
      memoryBytes: Math.min(plan.check.memoryBytes, MAX_BYTES),
    });
    const [first] = anomalies;
    if (first === undefined) return record({ valid, facts, ...(reason !== undefined && { reason }) });
    const { at, event } = logged[first.operations.at(-1) as number] as (typeof logged)[number];
    recorder.mark('violation', first.explanation.replace(/\.$/, ''), {
      nodes: [event.node],
      details: { check, kind: first.kind, since: Math.round(at * 1e9) },
    });
  } catch (error) {
    record({ valid: 'unknown', reason: (error as Error).message, facts: {} });
  }
}

/** The event in a line that is a JSON object with an `action`, or with such JSON as its `log`, as nodes on the kit write it. */
export function eventIn(line: string): LoggedEvent | undefined {
  if (!line.includes('action')) return undefined;
  try {
    const parsed = JSON.parse(line) as Readonly<Record<string, unknown>>;
    if (typeof parsed['action'] === 'string') return parsed as LoggedEvent;
    return typeof parsed['log'] === 'string' ? eventIn(parsed['log']) : undefined;
  } catch {
    return undefined;
  }
}
