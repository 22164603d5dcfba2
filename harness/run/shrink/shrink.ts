import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Verdict } from 'knossos-js';
import { printNumbers } from '../../plan/parse.ts';
import { registerRun } from '../../provision/run-registry.ts';
import { leaves } from '../../record/leaves.ts';
import { readVerdict } from '../../report/run-files.ts';
import type { Interrupts } from '../../support/interrupt.ts';
import { runTest } from '../../nightly/run-test.ts';
import { prepare } from '../../plan/prepare.ts';
import type { TestOptions } from '../../cli/test-command.ts';
import { simulateTest } from '../simulate.ts';
import { minimize } from './minimize.ts';

/** What is left of a run: the numbers of its faults and operations, and the number of its clients. */
export interface Reduced {
  readonly faults: readonly number[];
  readonly operations: readonly number[];
  readonly clients: number;
}

/** Decides whether a run that is reduced in this way still shows the violation. */
export type Shows = (reduced: Reduced) => Promise<boolean>;

/**
 * Find the fewest faults, operations and clients that still show a violation. No single fault or operation can be omitted
 * from the result. With the same answers of `shows`, the result is the same.
 *
 * @param suspects the operations of the counterexample. If they suffice, most others need not be tried.
 * @param onProgress called with each smaller run that shows the violation.
 */
export async function reduce(
  run: Reduced,
  suspects: readonly number[],
  shows: Shows,
  onProgress: (reduced: Reduced) => void = () => {},
): Promise<Reduced> {
  let current = run;
  const attempt = async (change: Partial<Reduced>): Promise<boolean> => {
    const next = { ...current, ...change };
    if (!(await shows(next))) return false;
    current = next;
    onProgress(next);
    return true;
  };
  const last = Math.max(-1, ...suspects);
  const first = current.operations.filter((number) => number <= last);
  if (first.length < current.operations.length) await attempt({ operations: first });
  for (let before: Reduced | undefined; before !== current;) {
    before = current;
    // Other operations then meet other clients, which a long run survives most often, so this comes first.
    for (let clients = 1; clients < current.clients; clients = Math.ceil(clients * 1.2))
      if (await attempt({ clients })) break;
    await minimize(current.faults, (faults) => attempt({ faults }));
    if (suspects.length < current.operations.length) await attempt({ operations: suspects });
    await minimize(current.operations, (operations) => attempt({ operations }));
  }
  return current;
}

export interface ShrinkRequest {
  readonly system: string;
  readonly options: TestOptions;
  /** The arguments of `labrys test`. */
  readonly words: readonly string[];
  readonly seed: number;
  /** The check that found the violation. */
  readonly checker: string;
}

/** The options of `labrys test` that reduce a run. */
const optionsOf = ({ faults, operations, clients }: Reduced): TestOptions => ({
  ...(faults.length === 0 ? { nemesis: 'none' } : { onlyFaults: printNumbers(faults) }),
  onlyOperations: printNumbers(operations),
  clients: String(clients),
});

/** The same as words of a command line. They override earlier ones. */
export function wordsOf(reduced: Reduced): readonly string[] {
  const { nemesis, onlyFaults = '', onlyOperations = '', clients = '' } = optionsOf(reduced);
  const faults = nemesis === undefined ? ['--only-faults', onlyFaults] : ['--nemesis', nemesis];
  return [...faults, '--only-operations', onlyOperations, '--clients', clients];
}

const violates = (checks: readonly Verdict[], name: string): boolean =>
  leaves(checks).some(({ checker, valid }) => checker === name && valid === false);

/** In the simulation, a single run is exact. */
export function simulatedShows({ system, options, checker }: ShrinkRequest): Shows {
  return async (reduced) => {
    const prepared = await prepare(system, { ...options, ...optionsOf(reduced) });
    const { verdicts, marks } = await simulateTest(prepared);
    return (
      violates(verdicts, checker) ||
      marks.some(({ name, details }) => name === 'violation' && details?.['check'] === checker)
    );
  };
}

/** The most runs until the violation is shown for the first time. */
const MAX_FIRST = 10;

/**
 * With real nodes, a violation appears in some runs only. The first call repeats the run until it does, and later ones
 * three times as often before they give up. They miss a violation that is as frequent as before in about one case of twenty.
 */
export function repeatedShows(
  { words, seed, checker }: ShrinkRequest,
  interrupts: Pick<Interrupts, 'stop' | 'abandon'>,
  isOver: () => boolean,
): Shows {
  let tries: number | undefined;
  return async (reduced) => {
    for (let n = 1; n <= (tries ?? MAX_FIRST) && !isOver(); n++) {
      await using registration = await registerRun({ run: 'labrys-shrink', folders: [] });
      const results = join(registration.folder, 'results');
      mkdirSync(results);
      const ended = await runTest({ words: [...words, ...wordsOf(reduced)], seed, results, interrupts });
      if (ended.verdict !== 'violation') continue;
      const { result } = await readVerdict(join(results, ended.run));
      if (!violates(result.checks, checker)) continue;
      tries ??= n === 1 ? 2 : 3 * n;
      return true;
    }
    return false;
  };
}
