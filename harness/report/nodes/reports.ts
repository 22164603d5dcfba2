import type { Anomaly, Key } from 'knossos-js';
import { isCheckOfNodes, keysIn } from '../../record/node-reports-check.ts';
import type { Result } from '../../record/result.ts';
import { formatName } from '../format.ts';
import { marksNamed, type Mark } from '../../record/marks.ts';

/** More would hide the example. */
const MOST_IN_VERDICT = 3;

/** What the nodes reported about themselves, which often names the cause of a violation. */
export function nodeReports({ checks, counterexample, sentence }: Result): {
  /** The sentences below the verdict, shortened. Without the one that is the verdict itself. */
  readonly first: readonly string[];
  /** All sentences, or none if the others show everything. */
  readonly all: readonly string[];
} {
  const found = checks.flatMap(({ checker, anomalies }) => (isCheckOfNodes(checker) ? anomalies : []));
  const others = found.filter(({ explanation }) => !sentence.includes(explanation));
  const all = others.map(({ explanation }) => explanation);
  const first = oneOfEachKind(others, counterexample?.anomaly.key)
    .slice(0, MOST_IN_VERDICT)
    .map(({ explanation }) => formatReport(explanation));
  return { first, all: all.every((text) => first.includes(text)) ? [] : all };
}

/** The violations that were recorded during a run, in the order in which they happened. `at` is in seconds. */
export const reportsOf = (
  marks: readonly Mark[],
): readonly (Pick<Anomaly, 'kind' | 'explanation'> & { readonly at: number; readonly isOfNode: boolean })[] =>
  marksNamed(marks, 'violation')
    .map(({ time, what, details = {} }) => ({
      at: (details.since ?? time) / 1e9,
      kind: details.kind ?? 'violation',
      explanation: what,
      isOfNode: isCheckOfNodes(details.check),
    }))
    .toSorted((a, b) => a.at - b.at);

/**
 * One report of each kind, and of each broken rule: the one that names this key, or else the earliest. The kinds keep their order,
 * because a cause precedes its effects.
 */
export function oneOfEachKind<T extends Pick<Anomaly, 'kind' | 'explanation'>>(
  found: readonly T[],
  key: Key | undefined,
): T[] {
  const kinds = Map.groupBy(found, ({ kind, explanation }) =>
    kind === 'broken rule' ? explanation.replaceAll(/\d+/g, '') : kind,
  );
  const namesKey = ({ explanation }: T): boolean => keysIn(explanation).has(key);
  return [...kinds.values()].map((alike) => alike.find(namesKey) ?? (alike[0] as T));
}

/** Long data, such as a snapshot, is shortened first, so that the words after it remain. */
export function formatReport(text: string): string {
  return formatName(text.replaceAll(/(\S{70})\S{10,}/gu, '$1…'), 400);
}
