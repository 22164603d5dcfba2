import { ILLEGAL, type KnownModel } from '../../model.ts';
import { countsNothing, SUCCESS } from '../../forms.ts';
import type { MalformedOperation } from '../../checker-description.ts';
import type { History, Operation } from '../../history.ts';
import { canonical, decode } from '../../history/values.ts';

export type LockOps = {
  /**
   * Acquires the lock and returns the fencing token (see {@link fencingToken}), or returns `false` if another process
   * holds the lock.
   */
  readonly acquire: { in: unknown; out: unknown };
  readonly release: { in: void; out: unknown };
};

export interface LockState {
  /** The process that holds the lock, or `undefined` if the lock is free. */
  readonly holder: number | undefined;
  /** The largest fencing token that an acquire has returned so far. */
  readonly token: number | bigint;
}

const TOKEN_FIELDS = ['token', 'fence', 'fencing-token', 'fencing_token', 'fencingToken'];

/**
 * Extracts the fencing token from the result of an acquire, or returns `undefined` if there is none. The token may be
 * the result itself, the first element of a list, or a field of a map, as in `{:client "a", :fence 2}`.
 */
export function fencingToken(output: unknown): number | bigint | undefined {
  const found = inPlaceOfToken(output);
  return typeof found === 'number' || typeof found === 'bigint' ? found : undefined;
}

function inPlaceOfToken(output: unknown): unknown {
  if (typeof output !== 'object' || output === null) return output;
  if (Array.isArray(output)) return output[0];
  return TOKEN_FIELDS.map((name) => (output as Record<string, unknown>)[name]).find(
    (value) => value !== undefined,
  );
}

/**
 * Yields each acquire that returned a smaller fencing token than the previous one had, together with that one. Tokens
 * that are written as text count too, unless some of the texts are not numbers. The search takes linear time.
 */
export function* tokensThatGoBack(history: History): Generator<readonly [Operation, Operation]> {
  const acquires = Iterator.from(history)
    .filter(({ f, input, output }) => f === 'acquire' && canonical(input) !== canonical(output))
    .map((operation) => ({ operation, found: inPlaceOfToken(operation.output) }))
    .toArray();
  const readsText = acquires.every(({ found }) => typeof found !== 'string' || /^\d+$/.test(found));
  const last = new Map<unknown, { readonly operation: Operation; readonly token: number | bigint }>();
  for (const { operation, found } of acquires) {
    const token = typeof found === 'string' && readsText ? BigInt(found) : fencingToken(operation.output);
    if (token === undefined) continue;
    const before = last.get(operation.key);
    if (before && before.operation.return < operation.call && token < before.token)
      yield [operation, before.operation];
    last.set(operation.key, { operation, token });
  }
}

/** Yields the tokens that seem to go back, but that the model would overlook because they are written as text. */
function* unreadTokens(history: History): Generator<MalformedOperation> {
  for (const pair of tokensThatGoBack(history))
    for (const { id, output } of pair)
      if (fencingToken(output) === undefined)
        yield { id, at: 'return', expected: 'a fencing token that is a number', found: output };
}

/**
 * Yields the operations that returned a count of 0, if others of the same name returned something like 1 or `true`, and
 * no result is larger. Then 0 may be a rejection, as it is for `SETNX` in Redis, rather than a fencing token.
 */
export function* zerosAsAnswers({ f, output, values }: History): Generator<MalformedOperation> {
  const results = Array.from(output, (code) => decode(code, values));
  if (results.some((result) => (fencingToken(result) ?? 0) > 1)) return;
  const counting = new Set(f.filter((_, id) => results[id] && !countsNothing(results[id])));
  for (const [id, found] of results.entries())
    if (counting.has(f[id]) && countsNothing(found))
      yield { id, at: 'return', expected: 'the result to be true or false', found };
}

/**
 * The model of a lock that only its owner can release, and whose fencing token increases with every acquire. A
 * protected resource can use the tokens to reject a former owner that does not know that it has lost the lock.
 */
export const lock: KnownModel<LockOps, LockState> = {
  name: 'lock',
  description: {
    operations: { acquire: { output: SUCCESS }, release: { output: SUCCESS } },
    *findMalformed(history) {
      yield* zerosAsAnswers(history);
      yield* unreadTokens(history);
    },
  },
  initial: { holder: undefined, token: -Infinity },
  step({ holder, token }, op) {
    const isAnswered = op.outcome === 'ok';
    const refused = isAnswered && op.output === false;
    if (op.f === 'release') {
      const succeeds = holder === op.process;
      if (isAnswered && succeeds === refused) return ILLEGAL;
      return succeeds ? { holder: undefined, token } : { holder, token };
    }
    const succeeds = holder === undefined;
    if (isAnswered && succeeds === refused) return ILLEGAL;
    if (!succeeds) return { holder, token };
    const given = isAnswered ? fencingToken(op.output) : undefined;
    if (given === undefined) return { holder: op.process, token };
    return given > token ? { holder: op.process, token: given } : ILLEGAL;
  },
  readOnly: (op) => op.output === false,
  equals: (a, b) => a.holder === b.holder && a.token === b.token,
  describe: ({ holder, token }) =>
    `${holder === undefined ? 'free' : `held by ${holder}`}, ${token === -Infinity ? 'no token yet' : `last token ${token}`}`,
  explain(state, op) {
    const owner = state.holder === undefined ? 'no process holds it' : `process ${state.holder} holds it`;
    if (op.output === false) return `can't deny ${op.f} to process ${op.process}: ${owner}`;
    if (op.f === 'acquire' && state.holder === undefined)
      return `can't return token ${String(fencingToken(op.output))} after ${state.token}`;
    return `process ${op.process} can't ${op.f}: ${owner}`;
  },
  closure: (hold) => (kept) => holds(kept, hold),
};

/**
 * Extends a set of lock operations with the operations that they depend on. An acquire and its release form a *hold*,
 * which is kept or removed as a whole. A rejected acquire depends on every hold that may have caused the rejection. If
 * a process continued after an operation with an unknown outcome, all of its operations are treated as one hold.
 */
function holds(
  kept: readonly Operation<LockOps>[],
  all: readonly Operation<LockOps>[],
): readonly Operation<LockOps>[] {
  const keptIds = new Set(kept.map((op) => op.id));
  const refused = kept.filter(({ f, output }) => f === 'acquire' && output === false);
  for (const operations of Map.groupBy(all, ({ process }) => process).values())
    for (const hold of holdsOf(
      operations.filter(({ outcome, output }) => outcome !== 'fail' && output !== false),
    )) {
      const [first, ...others] = hold as [Operation<LockOps>, ...Operation<LockOps>[]];
      const until = others.length === 0 ? Infinity : hold.reduce((last, op) => Math.max(last, op.return), -1);
      const isNeeded =
        hold.some(({ id }) => keptIds.has(id)) ||
        refused.some((op) => first.call < op.return && op.call < until);
      if (isNeeded) for (const { id } of hold) keptIds.add(id);
    }
  return all.filter((op) => keptIds.has(op.id));
}

/**
 * Groups the operations of one process into holds, each of which starts with an acquire and includes the releases that
 * follow it.
 */
function holdsOf(operations: readonly Operation<LockOps>[]): readonly (readonly Operation<LockOps>[])[] {
  if (operations.slice(0, -1).some(({ outcome }) => outcome === 'info')) return [operations];
  const holds: Operation<LockOps>[][] = [];
  for (const op of operations) {
    const last = holds.at(-1);
    if (op.f === 'acquire' || !last) holds.push([op]);
    else last.push(op);
  }
  return holds;
}
