/** Groups the violations of a swarm's tests into a list of bugs. */
import type { Anomaly } from 'knossos-js';
import { CRASH } from '../known-problem.ts';
import { leaves } from '../record/leaves.ts';
import type { Result } from '../record/result.ts';
import { capitalise } from './headline.ts';

/** A test of a swarm. Its number counts from 1. */
export interface NumberedTest {
  readonly number: number;
  readonly result: Pick<Result, 'checks' | 'symptoms'> & {
    readonly metrics: { readonly operations: number };
  };
}

/** One entry in the list. */
export interface ListedBug<Test> {
  readonly title: string;
  /** True if the tests are known to have one cause, because a node crashed in the same way at the same place. */
  readonly isOneCause: boolean;
  /** The numbers of the tests that show it, in ascending order. */
  readonly tests: readonly number[];
  /** The test with the fewest operations among them. */
  readonly example: Test;
  /** What the example shows. */
  readonly explanation: string;
}

/**
 * The symptoms that several workloads can reveal, each with the kinds of anomaly under which their checkers report it.
 * A lost write, for example, is `lost` in a set and a `lost write` in a register.
 */
const SYMPTOMS: Readonly<Record<string, readonly string[]>> = {
  'stale reads': ['stale read', 'stale', 'missed write', 'missed addition', 'timestamp went back'],
  'lost writes': ['lost write', 'lost', 'lost update', 'lost entry', 'lost job', 'missing row'],
  'operations that took effect twice': [
    'duplicated',
    'duplicate elements',
    'surplus update',
    'taken twice',
    'repeated',
  ],
  'reads of values that were never committed': [
    'aborted read',
    'dirty read',
    'dirty update',
    'G1a',
    'G1b',
    'thin-air read',
    'never written',
    'never added',
    'never put in',
    'unexpected',
  ],
};
/** These kinds say only that no order of the operations fits, which every symptom above causes too. */
const WRONG_ORDER = /^(not linearizable|not sequential|incompatible order|G(0|1c|2|-)\S*)$/;
const OTHER_ORDER = 'operations in an impossible order';

type Sighting = Pick<ListedBug<never>, 'title' | 'isOneCause' | 'explanation'> & { readonly key: string };

/**
 * Returns the violations that are not known, with crashes first and otherwise the most frequent first. Crashes are
 * grouped by their cause. Other violations do not reveal their cause, so they are grouped by their symptom. A test with
 * several symptoms appears in several entries.
 */
export function listBugs<Test extends NumberedTest>(tests: readonly Test[]): readonly ListedBug<Test>[] {
  const sightings = tests.flatMap((test) => sightingsIn(test.result).map((one) => ({ ...one, test })));
  const bugs = [...Map.groupBy(sightings, ({ key }) => key).values()].flatMap((alike) => {
    const [shortest] = alike.toSorted(
      (a, b) => a.test.result.metrics.operations - b.test.result.metrics.operations,
    );
    if (shortest === undefined) return [];
    const { title, isOneCause, explanation, test: example } = shortest;
    const numbers = [...new Set(alike.map(({ test }) => test.number))].toSorted((a, b) => a - b);
    return { title, isOneCause, tests: numbers, example, explanation };
  });
  const rank = ({ title }: ListedBug<Test>): number => Number(!title.startsWith('Crash: '));
  return bugs.toSorted(
    (a, b) => rank(a) - rank(b) || b.tests.length - a.tests.length || a.title.localeCompare(b.title),
  );
}

function sightingsIn({ checks, symptoms = [] }: NumberedTest['result']): readonly Sighting[] {
  const isNew = (name: string): boolean =>
    symptoms.some((one) => one.name === name && one.known === undefined);
  const found = leaves(checks).flatMap(({ checker, valid, anomalies, reason = '' }) => {
    if (valid !== false) return [];
    if (anomalies.length === 0)
      return isNew(checker)
        ? { key: checker, title: capitalise(checker), isOneCause: false, explanation: reason }
        : [];
    return anomalies
      .filter(({ kind }) => isNew(`${checker}/${kind}`))
      .map((anomaly) => sightingOf(checker, anomaly));
  });
  const hasSymptom = found.some(({ key }) => key in SYMPTOMS);
  return found.filter(({ key }) => key !== OTHER_ORDER || !hasSymptom);
}

function sightingOf(checker: string, { kind, explanation, key: place }: Anomaly): Sighting {
  if (checker === CRASH)
    return {
      key: `${kind} ${String(place)}`,
      title: `Crash: ${kind}`,
      isOneCause: place !== undefined,
      explanation,
    };
  const symptom = Object.keys(SYMPTOMS).find((name) => SYMPTOMS[name]?.includes(kind));
  const key = symptom ?? (WRONG_ORDER.test(kind) ? OTHER_ORDER : `${checker}: ${kind}`);
  return { key, title: capitalise(key), isOneCause: false, explanation };
}
