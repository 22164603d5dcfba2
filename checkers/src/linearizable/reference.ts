import type { Operation, Operations } from '../history.ts';
import type { Model } from '../model.ts';
import { identityOf, successors } from './successors.ts';

/**
 * The reference algorithm: tries every order and remembers visited configurations (Wing and Gong's search
 * with Lowe's memoisation), in the simplest form. Tests compare all other algorithms with it, and it confirms
 * counterexamples before they are reported.
 *
 * Returns an order in which the operations may have taken effect, `false` if there is none, or `undefined`
 * after `limit` steps.
 */
export function linearize<Ops extends Operations, State>(
  model: Model<Ops, State>,
  operations: readonly Operation<Ops>[],
  limit: number = 1_000_000,
): readonly Operation<Ops>[] | false | undefined {
  const ops = operations.filter((op) => op.outcome !== 'fail').toSorted((a, b) => a.call - b.call);
  const states: State[] = [];
  const byHash = new Map<unknown, number[]>();
  const intern = (state: State): number => {
    const hash = model.equals ? model.hash?.(state) : identityOf(state);
    const bucket = byHash.get(hash) ?? [];
    byHash.set(hash, bucket);
    const known = bucket.find((i) => model.equals?.(states[i], state) ?? true);
    if (known !== undefined) return known;
    bucket.push(states.length);
    return states.push(state) - 1;
  };
  /** The states after operation `i`. The model is called once for each pair. */
  const steps = new Map<number, readonly number[]>();
  const step = (state: number, i: number): readonly number[] => {
    const key = state * ops.length + i;
    let to = steps.get(key);
    if (!to) steps.set(key, (to = successors(model, states[state], ops[i]).map(intern)));
    return to;
  };
  const visited = new Set<string | number>();
  const stack: Configuration[] = [{ applied: bitSet(ops.length), state: intern(model.initial) }];
  for (let tries = 0; ; tries++) {
    const current = stack.pop();
    if (!current) return false;
    if (tries > limit) return undefined;
    let isPending = false;
    let deadline = Infinity;
    for (let i = 0; i < ops.length; i++) {
      const op = ops[i];
      // In order of invocation: from here on, every operation was invoked after another one had to be over.
      if (op.call > deadline) break;
      if (isApplied(current, i)) continue;
      if (op.outcome !== 'info') isPending = true;
      if (op.return < deadline) deadline = op.return;
    }
    if (!isPending) return orderOf(current, ops);
    for (let i = 0; i < ops.length; i++) {
      const op = ops[i];
      if (op.call > deadline) break;
      if (isApplied(current, i)) continue;
      for (const state of step(current.state, i)) {
        // An operation of unknown outcome that changes nothing can be omitted.
        if (op.outcome === 'info' && state === current.state) continue;
        const applied = current.applied.slice();
        applied[i >> 5] |= 1 << (i & 31);
        const key = keyOfConfiguration(applied, state);
        if (visited.has(key)) continue;
        visited.add(key);
        stack.push({ applied, state, last: i, before: current });
      }
    }
  }
}

/** The operations that have taken effect, a bit for each, the resulting state, and the last of them. */
interface Configuration {
  readonly applied: number[];
  readonly state: number;
  readonly last?: number;
  readonly before?: Configuration;
}

/** A unique key for a configuration: a number if both parts fit into one. */
function keyOfConfiguration(applied: readonly number[], state: number): string | number {
  return applied.length === 1 && state < 2 ** 20
    ? state * 2 ** 32 + (applied[0] >>> 0)
    : `${applied.join()} ${state}`;
}

function bitSet(bits: number): number[] {
  return Array.from({ length: (bits + 31) >> 5 }, () => 0);
}

function isApplied({ applied }: Configuration, i: number): boolean {
  return (applied[i >> 5] & (1 << (i & 31))) !== 0;
}

function orderOf<Op>(end: Configuration, ops: readonly Op[]): Op[] {
  const order: Op[] = [];
  for (let at: Configuration | undefined = end; at?.last !== undefined; at = at.before)
    order.push(ops[at.last]);
  return order.toReversed();
}
