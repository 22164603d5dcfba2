import { printEvent, type HistoryEvent, type Outcome } from 'knossos-js';
import type { Evidence } from '../../fault.ts';
import type { Annotation, AnnotationArguments, ReadHistory } from '../../record/annotations.ts';
import { readHistory } from '../read-history.ts';

/**
 * An operation in a small, hand-written run. By default, it is a successful write to the key `x` on n1 that takes 10
 * ms. Times are in seconds.
 */
export interface SmallOperation {
  readonly at: number;
  readonly seconds?: number;
  readonly f?: string;
  readonly key?: string;
  readonly node?: string;
  readonly outcome?: Outcome;
  readonly error?: string;
}

/** An annotation, preceded by its time in seconds. */
export type SmallAnnotation = readonly [at: number, ...AnnotationArguments];

/** A fault. By default, it hits n1 and is confirmed. It is never healed unless `to` is given. Times are in seconds. */
interface SmallFault {
  readonly from: number;
  readonly to?: number;
  readonly nodes?: readonly string[];
  readonly evidence?: Evidence;
  readonly details?: Partial<Extract<Annotation, { name: 'skipped' }>['details']>;
}

export interface SmallRun {
  readonly operations?: readonly SmallOperation[];
  readonly annotations?: readonly SmallAnnotation[];
  readonly faults?: readonly SmallFault[];
}

const nanoseconds = (seconds: number): number => Math.round(seconds * 1e9);

/** Builds the history of a small run, in which each operation has its own process. */
export function historyOfSmallRun({ operations = [], annotations = [], faults = [] }: SmallRun): ReadHistory {
  const annotationAt = (at: number, fields: object) => ({ time: nanoseconds(at), type: 'mark', ...fields });
  const events: { readonly time: number; readonly heals?: object }[] = [
    ...annotations.map(([at, name, what, extra]) => annotationAt(at, { name, what, ...extra })),
    ...faults.flatMap(
      ({ from, to, nodes = ['n1'], evidence = { outcome: 'confirmed', how: 'probed' }, details }) => {
        const name = evidence.outcome === 'skipped' ? 'skipped' : 'fault';
        const begin = annotationAt(from, {
          name,
          what: 'n1',
          nodes,
          details: { fault: 'hit', evidence, ...details },
        });
        if (to === undefined || name === 'skipped') return [begin];
        return [
          begin,
          annotationAt(to, { name: 'heal', what: 'n1', heals: begin, details: { since: nanoseconds(to) } }),
        ];
      },
    ),
    ...operations.flatMap((operation, process) => {
      const { at, seconds = 0.01, f = 'write', key = 'x', node = 'n1', outcome = 'ok', error } = operation;
      return [
        { time: nanoseconds(at), process, node, type: 'invoke', f, key, value: process },
        { time: nanoseconds(at + seconds), process, type: outcome, f, key, error },
      ];
    }),
  ].toSorted((a, b) => a.time - b.time);
  const lines = events.map(({ heals, ...event }, index) => {
    const ends = heals && events.indexOf(heals as never);
    return `${printEvent({ index, ...event, ends } as unknown as HistoryEvent)}\n`;
  });
  return readHistory(Buffer.from(lines.join('')));
}

/** Returns `count` copies of an operation, spaced 20 ms apart. */
export const several = (count: number, first: SmallOperation): SmallOperation[] =>
  Array.from({ length: count }, (_, i) => ({ ...first, at: first.at + i / 50 }));
