import { OK } from 'knossos-js/results';
import { NOTHING, WORD } from '../columns.ts';
import { formatDuration } from '../../format.ts';
import type { LoadedRun } from './load.ts';

export const outcomes = ['ok', 'failed', 'unknown outcome'] as const;

/**
 * Returns the client that performed an operation. One client can have several process numbers (see
 * {@link Manifest.clients}).
 */
export function clientOf(run: LoadedRun, row: number): number {
  return (run.process[row] as number) % run.manifest.clients;
}

/**
 * If a session switched nodes just before the operation with the index `row`, returns the node that the session used
 * before the switch. `previous` is the index of the session's previous operation.
 */
export function movedFrom(run: LoadedRun, previous: number | undefined, row: number): string | undefined {
  if (!run.manifest.hasSessions || previous === undefined || run.session[previous] !== run.session[row])
    return undefined;
  return run.node[previous] === run.node[row] ? undefined : run.manifest.nodes[run.node[previous] as number];
}

function fOf(run: LoadedRun, row: number): string {
  return run.manifest.names[run.f[row] as number] ?? '';
}

export function keyOf(run: LoadedRun, row: number): string {
  return run.manifest.keys[run.key[row] as number] ?? '';
}

export function nodeOf(run: LoadedRun, row: number): string {
  return run.manifest.nodes[run.node[row] as number] ?? '';
}

function valueOf(run: LoadedRun, code: number): string {
  if (code === NOTHING) return '';
  return code < WORD ? String(code) : (run.manifest.words[code - WORD] ?? '');
}

/** Formats an operation, as in `read x246 → 14` or `write x246 15`. */
export function formatOperation(run: LoadedRun, row: number): string {
  const second = valueOf(run, run.second[row] as number);
  const input = valueOf(run, run.input[row] as number) + (second === '' ? '' : ` → ${second}`);
  const output = run.outcome[row] === OK ? valueOf(run, run.output[row] as number) : '';
  const response =
    output === '' || (run.output[row] === run.manifest.nullCode && input !== '') ? '' : `→ ${output}`;
  return [fOf(run, row), keyOf(run, row), input, response].filter((part) => part !== '').join(' ');
}

export function formatLatency(run: LoadedRun, row: number): string {
  return formatDuration(((run.end[row] as number) - (run.start[row] as number)) / 1e6);
}

export function formatMicros(micros: number, digits = 3): string {
  return `${(micros / 1e6).toFixed(digits)} s`;
}

/** Lists the faults that were active during an operation. */
export function faultsDuring(run: LoadedRun, row: number): string {
  const [from, to] = [(run.start[row] as number) / 1e6, (run.end[row] as number) / 1e6];
  const during = run.manifest.faults.filter((fault) => fault.from < to && fault.to > from);
  return during.map(({ what }) => what).join(', ') || 'no fault';
}
