import { readFileSync } from 'node:fs';
import { checkTrace, type Specification, type TraceEvent, type Verdict } from 'knossos-js';
import { UsageError } from '../errors.ts';
import type { Plan } from '../record/plan.ts';

/** The memory limit for checking a trace. The search runs in the current thread, and must not exhaust its heap. */
const MAX_BYTES = 2 ** 29;

/**
 * Checks the events that a run's nodes have logged against a specification, within the plan's time and memory limits.
 */
export const judgeEvents = (
  events: readonly TraceEvent[],
  specification: Specification,
  { nodes, check }: Plan,
): Verdict =>
  checkTrace(specification, events, {
    nodes,
    seconds: check.seconds,
    memoryBytes: Math.min(check.memoryBytes, MAX_BYTES),
  });

/**
 * Checks a trace file against a specification. The file has one event per line, and the path `-` stands for stdin. The
 * verdict identifies events by their zero-based line numbers. Throws a {@link UsageError} if a line is not an event. If
 * the specification throws, its error is wrapped in a `UsageError` that names `model`.
 */
export function judgeTrace(
  path: string,
  specification: Specification,
  { model, seconds }: { readonly model: string; readonly seconds: number },
): { readonly found: Verdict; readonly events: number } {
  const events = readTrace(path);
  try {
    return { found: checkTrace(specification, events, { seconds }), events: events.length };
  } catch (cause) {
    throw new UsageError(`${model}: ${(cause as Error).message}`, { cause });
  }
}

function readTrace(path: string): TraceEvent[] {
  const text = readFileSync(path === '-' ? 0 : path, 'utf8').trimEnd();
  return (text === '' ? [] : text.split('\n')).map((line, i) => {
    const event = eventIn(line);
    if (typeof event?.['node'] === 'string') return event as TraceEvent;
    throw new UsageError(`${path}:${i + 1}: this line is not a trace event`, {
      hint: 'Each line should look like {"node":"n1","action":"Vote","term":3}.',
    });
  });
}

/**
 * An event in a node's log, which consists of an action of a specification and its parameters. It may also have
 * a `key`, and a `time` in milliseconds.
 */
interface LoggedEvent {
  readonly action: string;
  readonly [parameter: string]: unknown;
}

/**
 * Returns the event in a log line, if there is one. An event is a JSON object with an `action` field. It is either the
 * whole line, or is embedded as a string in the line's `log` field, which is how nodes of the protocol kit write it.
 */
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
