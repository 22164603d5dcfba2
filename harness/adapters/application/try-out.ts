import { fileURLToPath } from 'node:url';
import { inspect } from 'node:util';
import type { Call, Connection, RunningSystem, TriedStep } from '../../client.ts';
import { seeded } from '../../random.ts';
import { deadline } from '../../time.ts';
import type { Evaluation } from '../../workload.ts';
import { setUp, startApplication } from './client.ts';
import { prerequisitesOf, type NamedInvariant } from './definition.ts';
import { EVERY_REPLICA } from './generators.ts';
import { quote } from './services.ts';
import type { Application } from './types.ts';

const DEADLINE_MS = 10_000;
/** How often an `eventually` invariant is evaluated until it holds, in milliseconds. */
const RETRY_MS = 250;

/** Runs `setup`, calls each action once, and evaluates each invariant on the keys of those calls. */
export async function* tryOut(
  definition: Application,
  invariants: readonly NamedInvariant[],
  run: RunningSystem,
  nodeNames: readonly string[],
): AsyncIterable<TriedStep> {
  const { time } = run;
  const { setup, actions, after, callsPerKey = 1 } = definition;
  // A setup may fail only because it has run before, so the actions are tried in any case.
  if (setup)
    yield await step('setup', 'setup', async () => {
      await setUp(definition, run).catch(({ cause }: Error) => Promise.reject(cause as Error));
      return '';
    });
  const started = await startApplication({ ...definition, setup: undefined }, invariants, run);
  const nodes = nodeNames.map((name) => ({ name }));
  // An application's client needs nothing but the names of the nodes.
  const client = await started.open({ node: nodes[0], nodes } as unknown as Connection);
  const call = async (name: string, key: string | undefined, value?: unknown): Promise<unknown> => {
    using limit = deadline(time, DEADLINE_MS, run.signal);
    const late = new Promise<never>((_, reject) =>
      limit.signal.addEventListener('abort', () => reject(new Error(`it took over ${DEADLINE_MS / 1000} s`))),
    );
    return await Promise.race([late, client[name]?.({ key, value, signal: limit.signal } as Call<never>)]);
  };

  // The services keep their data from one try to the next, so the keys must be new each time.
  const first = 1_000_000 + seeded(run.seed).below(1_000_000_000);
  const names = Object.keys(actions);
  const keyOf = (name: string): string =>
    `k${first + (callsPerKey > 1 ? 0 : names.indexOf(prerequisitesOf(name, after).at(-1) ?? name))}`;
  const depthOf = (name: string): number => prerequisitesOf(name, after).length;
  for (const name of names.toSorted((a, b) => depthOf(a) - depthOf(b)))
    yield await step('action', name, async () => {
      const result = await call(name, keyOf(name));
      return result === undefined ? '' : `returned ${quote(inspect(result, { breakLength: Infinity }))}`;
    });

  const actedAt = time.now();
  for (const { name, forEachKey, withinMs = 0 } of invariants)
    yield await step('invariant', name, async () => {
      for (const key of forEachKey ? new Set(names.map(keyOf)) : [undefined])
        for (; ; await time.sleep(RETRY_MS, run.signal)) {
          const found = (await call(name, key, EVERY_REPLICA)) as Evaluation;
          if (found === true) break;
          if (time.now() >= actedAt + withinMs * 1e6)
            throw new Unmet(`it does not hold${key === undefined ? '' : ` for ${key}`}: ${found.violated}`);
        }
      return '';
    });
}

/** The error of an invariant that was evaluated, and does not hold. */
class Unmet extends Error {}

async function step(kind: TriedStep['kind'], name: string, act: () => Promise<string>): Promise<TriedStep> {
  try {
    return { kind, name, works: true, detail: await act() };
  } catch (error) {
    const chain = chainOf(error);
    const detail = [...new Set(chain.map(({ message }) => message))].join(': ') || String(error);
    const at = error instanceof Unmet ? undefined : chain.map(placeOf).findLast(Boolean);
    return { kind, name, works: false, detail: quote(detail), at };
  }
}

/** Returns an error and the first few of its causes. */
const chainOf = (error: unknown, depth = 3): readonly Error[] =>
  error instanceof Error && depth > 0 ? [error, ...chainOf(error.cause, depth - 1)] : [];

/** Matches the files of Labrys, in a clone or in the package, and those of any other package. */
const NOT_OF_USER = /\/node_modules\/|\/harness\/(adapters\/application|provision)\/[\w-]+\.ts:/;

/** Returns the innermost place in an error's stack trace that is in the user's own code. */
function placeOf({ stack = '' }: Error): string | undefined {
  const places = stack.match(/(?<=^ +at .*)file:\/\/\/\S+:\d+:\d+/gm) ?? [];
  const place = places.find((one) => !NOT_OF_USER.test(one) && !one.includes('/dist/chunks/'));
  return place && fileURLToPath(place);
}
