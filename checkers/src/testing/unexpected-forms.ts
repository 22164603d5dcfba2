/** Tests that a checker does not mistake an answer of an unexpected form for a violation. */
import * as fc from 'fast-check';
import { expect } from 'vitest';
import { contextOf } from '../check.ts';
import type { Checker } from '../checker.ts';
import type { History, HistoryEvent, Operations } from '../history.ts';
import { tabulate } from '../history/tabulate.ts';
import { runs } from '../linearizable/testing/reference-comparison.ts';
import { eventsOf } from './events.ts';

/** The ways in which a client may record a correct value in the wrong form, or a failure in its place. */
const DISTORTIONS: Readonly<Record<string, (value: unknown) => unknown>> = {
  text: (value) => (typeof value === 'string' ? value : JSON.stringify(value)),
  envelope: (value) => ({ rows: value, count: 1 }),
  row: (value) => [{ value }],
  status: () => 'timeout',
  error: () => ({ error: 'the connection was closed' }),
};

/** A search that takes longer than this ends undecided, which is not an accusation either. */
const SEARCH_SECONDS = 1;

/** How to distort one kind of part, and whether in all answers or only in the one that `which` selects. */
interface Choice {
  readonly how: string;
  readonly which: number;
  readonly isEverywhere: boolean;
}

/** A part of an answer. `path` leads from the whole answer to that part, and `kind` is equal for similar parts. */
interface Part {
  readonly event: number;
  readonly path: readonly string[];
  readonly kind: string;
}

function* partsOf(value: unknown, event: number, kind: string, path: readonly string[]): Generator<Part> {
  if (value === undefined) return;
  const step = Array.isArray(value) && typeof value[0] === 'string' && path.length === 1 ? value[0] : '';
  const own = `${kind}/${value === null ? 'null' : typeof value}${step}`;
  yield { event, path, kind: own };
  if (typeof value !== 'object' || value === null) return;
  // The first elements of a long list represent the others.
  for (const [name, part] of Object.entries(value).slice(0, 4))
    yield* partsOf(part, event, own, [...path, name]);
}

function changed(
  value: unknown,
  [name, ...path]: readonly string[],
  to: (part: unknown) => unknown,
): unknown {
  if (name === undefined) return to(value);
  const copy = (Array.isArray(value) ? [...value] : { ...(value as object) }) as Record<string, unknown>;
  copy[name] = changed(copy[name], path, to);
  return copy;
}

/**
 * Takes histories of a correct system, distorts each kind of part of their answers in turn, and asserts that no checker
 * reports a violation or throws. It needs no list of the reads, because it finds the parts in the history.
 */
export async function assertNoAccusation<Ops extends Operations>(
  checkers: readonly Checker<Ops>[],
  historyOf: (seed: number) => History<Ops>,
): Promise<void> {
  const choice = fc.record<Choice>({
    how: fc.constantFrom(...Object.keys(DISTORTIONS)),
    which: fc.nat(),
    isEverywhere: fc.boolean(),
  });
  await fc.assert(
    fc.property(fc.nat(), fc.iterator(fc.noBias(choice), { minLength: Infinity }), async (seed, choices) => {
      const events = eventsOf(historyOf(seed));
      const parts = events.flatMap(({ type, f, value }, i) =>
        type === 'ok' ? [...partsOf(value, i, String(f), [])] : [],
      );
      expect(parts.length).toBeGreaterThan(0);
      for (const [kind, alike] of Map.groupBy(parts, (part) => part.kind)) {
        const { how, which, isEverywhere } = choices.next().value as Choice;
        const distorted: HistoryEvent[] = [...events];
        for (const { event, path } of isEverywhere ? alike : [alike[which % alike.length]])
          distorted[event] = {
            ...events[event],
            value: changed(distorted[event].value, path, DISTORTIONS[how]),
          };
        const history = tabulate(distorted).history as unknown as History<Ops>;
        for (const checker of checkers) {
          const { valid, anomalies } = await checker.check(history, contextOf({ seconds: SEARCH_SECONDS }));
          expect(valid, `${kind} as ${how}: ${anomalies[0]?.explanation}`).not.toBe(false);
        }
      }
    }),
    { numRuns: runs(10), endOnFailure: true },
  );
}
