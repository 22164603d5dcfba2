import { describe, expect, test } from 'vitest';
import type { System } from '../../system.ts';
import type { BugCatalog, Reproduction } from './bug-catalog.ts';
import { simulatedTrial, type TrialResult } from './simulated-trial.ts';

/** The number of seeds to try for each reproduction. At least one of them must show the bug. */
const SEEDS = 12;
/**
 * The duration of a trial that does not specify its own `time`. It is shorter than the usual one minute, because
 * several short runs with different seeds find the same bugs at half the cost.
 */
const SHORT_TIME = '20s';
/**
 * A shortened duration for the trials of the correct protocol. `npm run calibrate` runs them at full length, with five
 * seeds.
 */
const CLEAN_TIME = '15s';
/** How many of a protocol's bugs are searched for in every run of the tests. The other searches are `exhaustive`. */
const IN_EVERY_RUN = 3;

/**
 * Defines tests that check a protocol's bug catalog in the simulation. Each bug and flaw must show up as one of the
 * anomalies that it is known to cause, and the correct protocol must pass.
 */
export function seededBugsConformance(system: System, catalog: BugCatalog): void {
  const { name } = system;
  const { bugs, flaws = {}, clean } = catalog;

  describe(`the seeded bugs of ${name}`, () => {
    test('include every bug that the system offers', () => {
      expect(Object.keys(bugs).toSorted()).toEqual(Object.keys(system.bugs ?? {}).toSorted());
    });

    const reproductions = Object.keys({ ...bugs, ...flaws });
    const trials = clean.map((trial) => [JSON.stringify(trial), trial] as const);

    for (const [index, reproduction] of reproductions.entries())
      test(`${reproduction} is found`, { tags: index < IN_EVERY_RUN ? [] : ['exhaustive'] }, async () => {
        const entry: Reproduction & { about?: string } =
          { ...bugs, ...flaws }[reproduction] ?? expect.unreachable();
        const { shows, about: _, ...trial } = entry;
        const bug = Object.hasOwn(bugs, reproduction) ? reproduction : undefined;
        for (let seed = 1; seed <= SEEDS; seed++) {
          const short = { time: SHORT_TIME, ...trial };
          const { verdicts, kinds, violations } = await simulatedTrial(name, short, seed, bug);
          if (violations.some((kind) => shows.includes(kind))) return;
          if (!verdicts.some(({ valid }) => valid === false)) continue;
          expect({ seed, kinds, expected: kinds.some((kind) => shows.includes(kind)) }).toMatchObject({
            expected: true,
          });
          return;
        }
        expect.unreachable(`not found with ${SEEDS} seeds`);
      });

    test.each(trials)('the correct protocol passes %s', async (_, trial) => {
      const short = { ...trial, time: CLEAN_TIME };
      let result = await simulatedTrial(name, short, 1);
      // With some seeds, a scenario gets no opportunity to act, for example because the wrong node is the leader.
      for (let seed = 2; seed <= 4 && isOnlyWithoutEvidence(result); seed++)
        result = await simulatedTrial(name, short, seed);
      const { verdicts, missingEvidence, nodeErrors } = result;
      expect({
        verdicts: verdicts.filter(({ valid }) => valid !== true),
        missingEvidence,
        nodeErrors,
      }).toEqual({ verdicts: [], missingEvidence: [], nodeErrors: [] });
    });
  });
}

const isOnlyWithoutEvidence = ({ verdicts, violations, missingEvidence }: TrialResult): boolean =>
  missingEvidence.length > 0 && violations.length === 0 && verdicts.every(({ valid }) => valid === true);
