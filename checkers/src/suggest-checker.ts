import type { History } from './history.ts';
import { isLogTransaction } from './invariants/log/log-steps.ts';
import { decode } from './history/values.ts';
import { contentsOf } from './transactions/from-history.ts';

/** Maps operation names to a checker. The first entry whose operations all occur in the history decides. */
const CHECKER_BY_OPERATIONS: readonly (readonly [checker: string, ...names: readonly string[]])[] = [
  ['cas-register', 'read', 'cas'],
  ['mutex', 'acquire', 'release'],
  ['kv', 'get', 'append'],
  ['kv', 'get', 'put'],
  ['redelivery', 'enqueue', 'receive'],
  ['counter', 'increment'],
  ['counter', 'decrement'],
  ['total-queue', 'enqueue', 'drain'],
  ['queue', 'enqueue', 'dequeue'],
  ['bank', 'transfer', 'read'],
  ['unique-ids', 'generate'],
  ['stack', 'push', 'pop'],
  ['priority-queue', 'insert', 'take'],
  ['append-list', 'append', 'read'],
  ['set-full', 'add', 'read'],
  ['register', 'read', 'write'],
  ['cas-register', 'write'],
  ['cas-register', 'cas'],
  ['register', 'read'],
  ['mutex', 'acquire'],
  ['mutex', 'release'],
  ['queue', 'enqueue'],
  ['queue', 'dequeue'],
  ['set-full', 'add'],
  ['append-list', 'append'],
];

/** The name of the checker that fits a history's operation names, or `undefined` if none does. */
export function suggestChecker(history: History): string | undefined {
  if (history.input.some((code) => isLogTransaction(decode(code, history.values)))) return 'log';
  if (history.input.some((code) => hasSelect(decode(code, history.values)))) return 'predicates';
  if (history.names.includes('txn')) return contentsOf(history) === 'lists' ? 'list-append' : 'rw-register';
  const found = CHECKER_BY_OPERATIONS.find(([, ...names]) =>
    names.every((name) => history.names.includes(name)),
  );
  // A history that adds numbers and reads a single number is that of a counter.
  if (found?.[0] === 'set-full' && readsNumbers(history)) return 'counter';
  return found?.[0];
}

function hasSelect(steps: unknown): boolean {
  return Array.isArray(steps) && steps.some((step) => Array.isArray(step) && step[0] === 'rp');
}

function readsNumbers(history: History): boolean {
  const read = history.names.indexOf('read');
  return history.f.some(
    (f, id) => f === read && typeof decode(history.output[id], history.values) === 'number',
  );
}
