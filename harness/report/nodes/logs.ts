import { existsSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { escapeControls } from 'knossos-js/results';
import type { Annotation } from '../../record/annotations.ts';
import type { Plan } from '../../record/plan.ts';
import { disturbingFaults, recordedFaults } from '../../record/recorded-faults.ts';
import { requireRegularFiles } from '../../support/regular-files.ts';
import { masked } from '../../support/secrets.ts';
import { inWrittenOrder } from './log-clock.ts';

/** A line of a node's log. */
export interface LogEntry {
  readonly node: string;
  /** The time at which the line was written, in seconds since the start of the run. */
  readonly at: number;
  readonly text: string;
  /** True if `at` does not come from a precise timestamp in the line, but mostly from when Labrys saw the line. */
  readonly isRough?: boolean;
}

/**
 * A log line exactly as the node wrote it, without any formatting. Its time is that at which Labrys saw it, which is the
 * latest at which it could have been written.
 */
export interface RawLine extends LogEntry {
  readonly stream: 'stdout' | 'stderr';
  /**
   * False if the line may be incomplete. This is the case if it has no terminator, if Labrys saw it before it was
   * finished, or if it spans a part of the log that was discarded. Such a line may have been started by a process that
   * was then killed, and finished by the next process.
   */
  readonly isWhole: boolean;
}

export interface RawLogs {
  readonly lines: readonly RawLine[];
  /** False if a log was too large to read, or if its middle was discarded to free disk space. */
  readonly isComplete: boolean;
}

/** Logs that are larger than this are not read. They remain available in the run's directory. */
const MOST_BYTES = 64 * 2 ** 20;
/** The maximum length of a displayed log line, in characters. */
const LONGEST = 300;

/** The facts about a run that show how far the clocks of its nodes can be trusted. */
interface ClockFacts {
  readonly plan: Pick<Plan, 'runtime'>;
  readonly annotations: readonly Annotation[];
}

/** Returns the lines with the times at which they were written, in that order. See {@link inWrittenOrder}. */
export function withWrittenTimes(
  lines: readonly RawLine[],
  { plan, annotations }: ClockFacts,
): readonly RawLine[] {
  // The simulation sees each line at the instant at which it is written.
  if (plan.runtime === 'sim') return lines;
  return inWrittenOrder(lines, {
    areShared: plan.runtime !== 'ssh' && plan.runtime !== 'kubernetes',
    skews: disturbingFaults(recordedFaults(annotations)).filter(({ needs }) => needs?.includes('clock')),
  });
}

/**
 * Reads the logs of all nodes, and returns their formatted lines in the order in which they were written. Logs without a
 * `times.jsonl` are skipped.
 */
export async function readNodeLogs(
  folder: string,
  nodes: readonly string[],
  run: ClockFacts,
): Promise<readonly LogEntry[]> {
  const { lines } = await readLogLines(folder, nodes);
  return withWrittenTimes(lines, run).map(({ node, at, text, isRough }) => ({
    node,
    at,
    isRough,
    text: formatLine(masked(text).slice(0, 4 * LONGEST)),
  }));
}

/** Like {@link readNodeLogs}, but returns the unformatted lines, in the order in which Labrys saw them. */
export async function readLogLines(folder: string, nodes: readonly string[]): Promise<RawLogs> {
  const logs = (await Promise.all(nodes.map((node) => logsOf(join(folder, 'nodes', node), node)))).flat();
  const lines = logs.flatMap((log) => log ?? []).toSorted((a, b) => a.at - b.at);
  return { lines, isComplete: !logs.includes(undefined) && !lines.some(({ text }) => text.includes('\0\0')) };
}

/** The lengths of a node's logs at a given time, in bytes. See `harness/record/log-times.ts`. */
interface LogLengths {
  readonly time: number;
  readonly stdout: number;
  readonly stderr: number;
}

/** Returns the lines of a node's stdout and stderr, with `undefined` in place of a stream that is too large. */
async function logsOf(folder: string, node: string): Promise<(readonly RawLine[] | undefined)[]> {
  if (!existsSync(folder)) return [];
  requireRegularFiles(folder);
  const lengths = await lengthsOf(join(folder, 'times.jsonl'));
  if (lengths.length === 0) return [];
  const streams = (['stdout', 'stderr'] as const).map(async (stream) => {
    const path = join(folder, `${stream}.log`);
    const size = await stat(path).then(
      (file) => file.size,
      () => 0,
    );
    if (size > MOST_BYTES) return undefined;
    if (size === 0) return [];
    return linesOf(
      await readFile(path),
      { node, stream },
      lengths.map((line) => ({ time: line.time, length: line[stream] })),
    );
  });
  return await Promise.all(streams);
}

async function lengthsOf(path: string): Promise<readonly LogLengths[]> {
  const text = await readFile(path, 'utf8').catch(() => '');
  return text.split('\n').flatMap((line): LogLengths[] => {
    try {
      const lengths = JSON.parse(line) as LogLengths;
      return [lengths.time, lengths.stdout, lengths.stderr].every(Number.isFinite) ? [lengths] : [];
    } catch {
      return [];
    }
  });
}

function linesOf(
  bytes: Buffer,
  source: Pick<RawLine, 'node' | 'stream'>,
  lengths: readonly { readonly time: number; readonly length: number }[],
): readonly RawLine[] {
  const lines: RawLine[] = [];
  let next = 0;
  /**
   * Returns the time at which the log first reached `length`, in seconds. Successive calls must not pass smaller
   * lengths.
   */
  const timeOf = (length: number): number => {
    while (next < lengths.length - 1 && (lengths[next] as { length: number }).length < length) next++;
    return (lengths[next] as { time: number }).time / 1e9;
  };
  // Ignore anything beyond the last recorded length, because it was written at an unknown time after the run.
  const timed = Math.min(bytes.length, lengths.at(-1)?.length ?? 0);
  for (let start = 0; start < timed;) {
    const newline = bytes.indexOf(0x0a, start);
    const end = newline < 0 ? bytes.length : newline + 1;
    const [begun, at] = [timeOf(start + 1), timeOf(end)];
    const text = bytes.toString('utf8', start, end).trimEnd();
    const isWhole = newline >= 0 && begun === at && !text.includes('\0\0');
    if (text !== '') lines.push({ ...source, at, text, isWhole });
    start = end;
  }
  return lines;
}

/**
 * Formats a log line for display. Nodes that use the protocol kit log JSON objects, which are shown like
 * `leader term 4: took over`. Other lines are just escaped.
 */
function formatLine(text: string): string {
  let message = text;
  try {
    const { node, role, term, log, error } = JSON.parse(text) as Readonly<Record<string, unknown>>;
    if (typeof node === 'string' && (typeof role === 'string' || typeof log === 'string'))
      message = [role, typeof term === 'number' && `term ${term}:`, log, error]
        .filter((part) => typeof part === 'string')
        .join(' ')
        .replace(/:$/, '');
  } catch {
    // The line is not JSON, so show it as is.
  }
  return escapeControls(message).slice(0, LONGEST);
}
