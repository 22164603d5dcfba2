import type { Verdict } from '../../checker.ts';
import type { History, Operation, Operations } from '../../history.ts';
import { ILLEGAL, type Model } from '../../model.ts';
import { models } from '../models/named.ts';
import { linearize } from '../reference.ts';

/**
 * Checks a verdict on linearizability. A `true` is correct if its orders contain every successful operation,
 * respect real time, and are legal step by step. A `false` is correct if the operations of each anomaly have
 * no legal order, and still have none together with the operations that they depend on (see
 * {@link Model.closure}).
 */
export function findLinearizationError<Ops extends Operations, State>(
  verdict: Verdict,
  history: History<Ops>,
  model: Model<Ops, State> = named(String(verdict.facts['model'])) as Model<Ops, State>,
): string | undefined {
  if (verdict.valid === false) {
    for (const { operations: ids, kind, key } of verdict.anomalies) {
      const unknown = ids.find((id) => !(id >= 0 && id < history.length));
      if (unknown !== undefined) return `there is no operation ${unknown}`;
      const operations = ids.map((id) => history.operation(id));
      if (operations.some((op) => op.key !== key)) return `the operations of the ${kind} are on several keys`;
      const all = withDependencies(model, history, operations);
      for (const some of all.length > operations.length ? [operations, all] : [operations]) {
        const order = linearize(model, some);
        if (order === undefined) return `the operations of the ${kind} have too many orders to try them all`;
        if (order)
          return `the operations of the ${kind} have a legal order${some === all ? ' together with those that they depend on' : ''}`;
      }
    }
    return undefined;
  }
  if (!verdict.proof)
    return 'it carries no proof: ask for one by `linearizable(model, { proof: true })`, or by --proof';
  const placed = new Uint8Array(history.length);
  for (const { operations, key } of verdict.proof) {
    let state = model.initial;
    let latestCall = -1;
    for (const id of operations) {
      const op = history.operation(id);
      if (op.key !== key) return `operation ${id} is on key ${op.key}, not ${key}`;
      if (placed[id]) return `operation ${id} takes effect twice`;
      placed[id] = 1;
      if (op.return < latestCall)
        return `operation ${id} had returned before an operation was called that takes effect earlier`;
      latestCall = Math.max(latestCall, op.call);
      const after = model.step(state, op);
      if (after === ILLEGAL)
        return `operation ${id}: ${model.explain?.(state, op) ?? 'not possible at its position'}`;
      state = after;
    }
  }
  for (const op of history)
    if (op.outcome === 'ok' && !placed[op.id]) return `operation ${op.id} is missing from the order`;
  return undefined;
}

/**
 * These operations and those they depend on: without them, part of a legal history could be illegal (see
 * {@link Model.closure}).
 */
function withDependencies<Ops extends Operations, State>(
  model: Model<Ops, State>,
  history: History<Ops>,
  operations: readonly Operation<Ops>[],
): readonly Operation<Ops>[] {
  const all: Operation<Ops>[] = [];
  const key = operations[0]?.key;
  const at = key === undefined ? -1 : history.keys.indexOf(key);
  for (let id = 0; id < history.length; id++) if (history.key[id] === at) all.push(history.operation(id));
  return model.closure ? model.closure(all)(operations) : all;
}

function named(name: string): unknown {
  const model = models.get(name);
  if (!model)
    throw new Error(`there is no model named ${name}; pass the model as the third argument of verify`);
  return model;
}
