/**
 * # What a checker understands
 *
 * A recorded history may contain operations that the chosen model does not define, or results in a form that it does
 * not expect. Neither is evidence for or against the system. Such an operation may have changed the state in an unknown
 * way, so nothing can be concluded from the operations after it.
 *
 * A malformed operation is either an error in the file or a sign that a different model applies. Failed operations had
 * no effect, so they need not be understood.
 */
import type { CheckerDescription, Form, MalformedOperation } from './checker-description.ts';
import type { History, Operation } from './history.ts';
import { FAIL, OK } from './history/outcome-codes.ts';
import { decode } from './history/values.ts';
import { print } from './linearizable/models/print.ts';
import type { Verdict } from './checker.ts';
import { isMissing, isStatus, stepsIn } from './forms.ts';
import { unlikeWritten } from './unlike-written.ts';

/** The maximum number of unsupported operation names that a message lists. */
const NAMED_MAX = 5;

/**
 * Finds the operations that a checker does not understand, and explains why. Returns `undefined` if there are none.
 * `find` yields those of them that are malformed.
 */
export function findMisunderstood(
  history: History,
  checker: CheckerDescription,
  find: typeof malformedOperations = malformedOperations,
): ({ readonly rows: readonly number[] } & Required<Pick<Verdict, 'reason' | 'reasonKind'>>) | undefined {
  const names = unsupportedOperations(history, checker);
  const rows: number[] = [];
  let malformed: MalformedOperation | undefined;
  for (const found of find(history, checker)) {
    malformed ??= found;
    rows.push(found.id);
  }
  if (names.length > 0) {
    const unsupported = new Set(names.map((name) => history.names.indexOf(name)));
    for (let id = 0; id < history.length; id++)
      if (history.outcome[id] !== FAIL && unsupported.has(history.f[id])) rows.push(id);
    return { rows, reason: whyUnsupported(names, checker), reasonKind: 'unsupported operation' };
  }
  return (
    malformed && { rows, reason: whyMalformed(malformed, checker.id), reasonKind: 'malformed operation' }
  );
}

function whyMalformed({ id, expected, found }: MalformedOperation, model: string): string {
  return `operation ${id} cannot be interpreted: the model ${model} expects ${expected}, found ${print(found)}`;
}

function whyUnsupported(operations: readonly string[], checker: CheckerDescription): string {
  const names = [...new Set(operations)];
  const others = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} others` : '';
  const known = Object.keys(checker.operations ?? {}).join(', ');
  return `the model ${checker.id} has no operation ${names.slice(0, NAMED_MAX).join(', ')}${others}, so the effect is unknown; it supports ${known}. Choose another model, or check a history without ${names.length === 1 ? 'it' : 'them'}`;
}

/**
 * Returns the operation names that the checker does not recognize. A name is omitted if all operations with that name
 * failed, because they had no effect.
 */
export function unsupportedOperations(history: History, checker: CheckerDescription): readonly string[] {
  const { names, f, outcome, length } = history;
  const isSought = names.map((_, name) => !isKnown(checker, history, name));
  const sought = isSought.filter(Boolean).length;
  const used: string[] = [];
  for (let id = 0; id < length && used.length < sought; id++) {
    if (!isSought[f[id]] || outcome[id] === FAIL) continue;
    isSought[f[id]] = false;
    used.push(names[f[id]]);
  }
  return used;
}

function isKnown({ operations, takesSteps }: CheckerDescription, history: History, f: number): boolean {
  if (!operations || Object.hasOwn(operations, history.names[f])) return true;
  if (!takesSteps) return false;
  return history.f.every(
    (name, id) => name !== f || stepsIn(decode(history.input[id], history.values)) !== undefined,
  );
}

/**
 * Yields the operations that have a malformed input or output, and then those that returned a value of a form that was
 * never stored. It skips failed operations, because they had no effect, and runs in linear time.
 */
export function* malformedOperations(
  history: History,
  checker: CheckerDescription,
): Generator<MalformedOperation> {
  const unreadable = new Set<number>();
  for (const found of unreadableOperations(history, checker)) {
    unreadable.add(found.id);
    yield found;
  }
  yield* unlikeWritten(history, checker, unreadable);
}

/**
 * Yields the malformed operations that the checker cannot process at all. This is much cheaper than
 * {@link malformedOperations}, because it does not examine every stored value.
 */
export function* unreadableOperations(
  history: History,
  { operations = {}, findMalformed }: CheckerDescription,
): Generator<MalformedOperation> {
  const { names, f, outcome, input, output, values, length } = history;
  const forms = names.map((name) => (Object.hasOwn(operations, name) ? operations[name] : undefined));
  if (forms.some((form) => form?.input || form?.output))
    for (let id = 0; id < length; id++) {
      if (outcome[id] === FAIL) continue;
      const form = forms[f[id]];
      const mismatch =
        (form?.input && findMismatch('call', decode(input[id], values), form.input)) ??
        (form?.output &&
          outcome[id] === OK &&
          findMismatch('return', decode(output[id], values), form.output));
      if (mismatch) yield { id, ...mismatch };
    }
  for (const [name, form] of forms.entries())
    if (form?.output?.isUniform) yield* strayTexts(history, name, form.output);
  if (findMalformed) yield* findMalformed(history);
}

/** Yields the operations with the name `name` that returned a text, unlike the others. See {@link Form.isUniform}. */
function* strayTexts(
  { f, outcome, output, values, length }: History,
  name: number,
  form: Form,
): Generator<MalformedOperation> {
  if (!values.some((value) => typeof value === 'string')) return;
  function* results(): Generator<readonly [id: number, result: unknown]> {
    for (let id = 0; id < length; id++)
      if (f[id] === name && outcome[id] === OK) yield [id, decode(output[id], values)];
  }
  let [hasText, hasSentence, hasNonText, hasNonSentence] = [false, false, false, false];
  for (const [, result] of results()) {
    if (result === false) continue;
    if (typeof result === 'string') hasText = true;
    else hasNonText ||= !isMissing(result);
    if (isSentence(result)) hasSentence = true;
    else hasNonSentence = true;
  }
  if (!(hasText && hasNonText) && !(hasSentence && hasNonSentence)) return;
  for (const [id, found] of results()) {
    // Large integers are often written as text.
    if (typeof found !== 'string' || isStatus(found) || /^\d+$/.test(found) || !form.matches(found)) continue;
    if (isSentence(found) ? hasNonSentence : hasNonText)
      yield { id, at: 'return', expected: 'a result of the same form as the other results', found };
  }
}

const isSentence = (value: unknown): boolean => typeof value === 'string' && value.includes(' ');

/** A description of how an operation's input or output differs from what the checker expects. */
export type Mismatch = Omit<MalformedOperation, 'id'>;

/**
 * A helper for implementing {@link CheckerDescription.findMalformed}. It applies `find` to every operation that may
 * have taken effect. If `name` is given, operations with other names are skipped.
 */
export function* mismatches(
  history: History,
  find: (operation: Operation) => Mismatch | undefined,
  name?: string,
): Generator<MalformedOperation> {
  for (let id = 0; id < history.length; id++) {
    if (history.outcome[id] === FAIL || (name !== undefined && history.names[history.f[id]] !== name))
      continue;
    const mismatch = find(history.operation(id));
    if (mismatch) yield { id, ...mismatch };
  }
}

function findMismatch(at: Mismatch['at'], found: unknown, form: Form): Mismatch | undefined {
  if (form.matches(found)) return undefined;
  return { at, expected: at === 'call' ? form.description : `the result to be ${form.description}`, found };
}
