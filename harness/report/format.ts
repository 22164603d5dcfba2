import { escapeControls } from 'knossos-js/results';
import type { Plan } from '../record/plan.ts';
import { formatCount } from '../support/format-count.ts';
import type { ShownOperation } from '../record/result.ts';
import { systemName } from '../support/system-name.ts';
import { truncate } from '../support/truncate.ts';

export { systemName, truncate };

export { formatCount };

/**
 * Formats numbers, times, values and operations. The HTML report, the terminal output and the CI files all use these
 * functions, so that a value looks the same everywhere.
 */

/** Formats a time in seconds since the start of the run, as in `12.343`. */
export function formatTime(seconds: number, decimals = 3): string {
  return seconds.toFixed(decimals);
}

/** Formats a duration in a suitable unit, as in `340 µs`, `1.7 ms`, `196 ms`, `2.14 s`, `3 min 20 s` or `2 h 3 min`. */
export function formatDuration(seconds: number): string {
  const micro = Math.round(seconds * 1e6);
  if (micro < 1000) return `${micro} µs`;
  if (micro < 9_950) return `${(micro / 1000).toFixed(1)} ms`;
  if (micro < 999_500) return `${Math.round(micro / 1000)} ms`;
  if (micro < 9_995_000) return `${seconds.toFixed(2)} s`;
  if (micro < 99_950_000) return `${seconds.toFixed(1)} s`;
  const whole = Math.round(seconds);
  if (whole >= 7200) return `${Math.floor(whole / 3600)} h ${Math.floor(whole / 60) % 60} min`;
  return `${Math.floor(whole / 60)} min ${whole % 60} s`;
}

/**
 * Extracts the start time from a run's name, as in `2026-11-21T02:14:07Z`. Returns `undefined` if the name of the run's
 * directory does not start with a timestamp.
 */
export function startOf(run: string): string | undefined {
  const [, hour, minute, second] = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d)/.exec(run) ?? [];
  return hour && `${hour}:${minute}:${second}Z`;
}

/** Formats a count with the singular or plural form of a noun, as in `1 key` or `3 keys`. */
export function plural(n: number, one: string, many = `${one}s`): string {
  return `${formatCount(n)} ${n === 1 ? one : many}`;
}

/** Joins items into an English list, as in `n1`, `n1 and n2` or `n1, n2 and n3`. */
export function joinWords(items: readonly string[], joint = 'and'): string {
  return items.length < 2 ? items.join('') : `${items.slice(0, -1).join(', ')} ${joint} ${items.at(-1)}`;
}

/**
 * Formats a value in roughly `limit` characters or fewer, as in `14`, `"two words"` or `[1 2 3 …] 1,204 in all`. A missing
 * value is shown as `null`.
 */
export function formatValue(content: unknown, limit = 40): string {
  if (content === null || content === undefined) return 'null';
  if (typeof content === 'string')
    return truncate(
      // Without quotes, the string `null` would look like a missing value.
      /^[\p{L}\p{N}_.:/-]+$/u.test(content) && content !== 'null'
        ? content
        : escapeControls(JSON.stringify(content)),
      limit,
    );
  if (typeof content === 'bigint' || typeof content === 'number') return String(content);
  if (Array.isArray(content)) return formatList(content, limit);
  // JSON cannot represent a `bigint`, so convert it to a string.
  const json = JSON.stringify(content, (_, part: unknown) =>
    typeof part === 'bigint' ? String(part) : part,
  );
  return truncate(escapeControls(json), limit);
}

/** Formats a list that was read from `key`, in about `limit` characters. */
export type FormatList = (
  items: readonly unknown[],
  limit: number,
  key?: unknown,
  hasCount?: boolean,
) => string;

const fromStart: FormatList = (items, limit, _, hasCount) => formatList(items, limit, 0, hasCount);

/**
 * Formats a list, as in `[1 2 3]` or `[1 2 3 …] 1,204 in all`. If `from` is given, the output starts at that index, as
 * in `[… 16 17 18 …] 1,204 in all`.
 */
export function formatList(items: readonly unknown[], limit: number, from = 0, hasCount = true): string {
  const fitting = fittingItems(items, limit, from);
  const shown = [
    ...(from > 0 ? ['…'] : []),
    ...fitting,
    ...(from + fitting.length < items.length ? ['…'] : []),
  ];
  const isWhole = from === 0 && fitting.length === items.length;
  return `[${shown.join(' ')}]${isWhole || !hasCount ? '' : ` ${formatCount(items.length)} in all`}`;
}

/** Formats as many items as {@link formatList} has room for, starting at the index `from`. */
export function fittingItems(items: readonly unknown[], limit: number, from = 0): string[] {
  const fitting: string[] = [];
  let length = from > 0 ? 4 : 2;
  for (const item of items.slice(from)) {
    const text = formatValue(item, limit);
    length += text.length + 1;
    if (length > limit) break;
    fitting.push(text);
  }
  return fitting;
}

/** Escapes the control characters in a name from an untrusted source, and truncates it. */
export function formatName(text: string, limit = 32): string {
  return truncate(escapeControls(text), limit);
}

export function formatKey(key: string | number | undefined): string {
  return key === undefined ? '' : truncate(escapeControls(String(key)), 40);
}

/** Formats a key for use in a sentence. A numeric key becomes `key 5`, so that it is not mistaken for a value. */
export function formatKeyInSentence(key: string | number | undefined): string {
  return `${/^-?\d/.test(String(key)) ? 'key ' : ''}${formatKey(key)}`;
}

/** Formats an operation's invocation, as in `write 15`, `cas 3 → 4` or `read`. */
export function formatInvocation(operation: Pick<ShownOperation, 'f' | 'input'>, limit = 24): string {
  const verb = formatName(operation.f);
  const { input } = operation;
  const logSteps = logStepsOf(input);
  if (logSteps !== undefined)
    return truncate(
      logSteps
        .map(([f, key, value]) =>
          f === 'poll' ? f : `${f} ${formatKey(key as string)} ${formatValue(value, limit)}`,
        )
        .join(', '),
      Math.max(limit, 60),
    );
  const steps = microOperationsOf(input);
  if (steps !== undefined)
    return truncate(steps.map((step) => formatMicroOperation(step)).join(', '), Math.max(limit, 60));
  if (operation.f === 'cas' && Array.isArray(input) && input.length === 2)
    return `${verb} ${formatValue(input[0], limit)} → ${formatValue(input[1], limit)}`;
  if (operation.f === 'transfer' && typeof input === 'object' && input !== null) {
    const [from, to, amount] = Array.isArray(input)
      ? (input as readonly unknown[])
      : ['from', 'to', 'amount'].map((name) => (input as Readonly<Record<string, unknown>>)[name]);
    if (amount !== undefined) {
      const [money, source, target] = [amount, from, to].map((part) => formatValue(part, 12));
      return `${verb} ${money} ${source} → ${target}`;
    }
  }
  if (operation.f === 'transact' && Array.isArray(input) && input.length === 2)
    return `${verb} ${formatValue(input[0], limit)}${input[1] === null ? '' : `, node ${formatValue(input[1], limit)} votes no`}`;
  if (operation.f === 'order' && Array.isArray(input) && input.length === 3)
    return `${verb} ${formatValue(input[2], limit)} × item ${formatValue(input[1], limit)}`;
  if (operation.f === 'use' && typeof input === 'number') return `${verb} token ${input}`;
  if (operation.f === 'grant' && typeof input === 'number') return `${verb} ${input} ms`;
  return input === undefined || input === null ? verb : `${verb} ${formatValue(input, limit)}`;
}

type Completion = Pick<ShownOperation, 'f' | 'input' | 'outcome' | 'output' | 'foundNothing'>;

/**
 * Formats an operation's response, as in `14`, `ok`, `refused`, `failed` or `no response`. If the response to a
 * transaction or a poll must be truncated, the keys and offsets in `named` are preserved.
 */
export function formatResponse(
  operation: Completion & Pick<ShownOperation, 'key'>,
  limit = 24,
  list: FormatList = fromStart,
  named: ReadonlySet<string> = new Set(),
): string {
  const { f, key, output } = operation;
  const status = statusOf(operation);
  if (status !== undefined) return status;
  if (f === 'watch' && Array.isArray(output)) return formatEvents(output, Math.max(limit, 40), named);
  const results = resultsOfSteps(output, limit, list, named);
  if (results !== undefined) {
    const room = Math.max(limit, 60);
    const texts = results.map(({ text }) => text);
    const isNamed = (_: unknown, i: number): boolean => results[i]?.isNamed === true;
    const isLong = texts.join(', ').length > room && texts.some(isNamed);
    return truncate((isLong ? elide(texts, isNamed) : texts).join(', '), room);
  }
  if (typeof output === 'number' && (f === 'grant' || f === 'renew')) return `${output} ms`;
  if (!Array.isArray(output)) return formatValue(output, limit);
  return namedFields(f, output, limit) ?? list(output, limit, key);
}

/**
 * Returns a word such as `ok` or `failed` to display in place of an operation's result. Returns undefined if the
 * operation returned a value, which is displayed instead.
 */
export function statusOf(operation: Completion): 'ok' | 'refused' | 'failed' | 'no response' | undefined {
  const { f, outcome, output } = operation;
  if (outcome === 'fail') return 'failed';
  if (outcome === 'info') return 'no response';
  if (typeof output === 'boolean' && MAY_BE_REFUSED.has(f)) return output ? 'ok' : 'refused';
  const hasNoToken = f === 'acquire' && Array.isArray(output) && output.length === 2 && output[0] === null;
  const hasNoResults = f !== 'watch' && resultsOfSteps(output, 0, () => '', new Set())?.length === 0;
  return !revealsState(operation) || hasNoToken || hasNoResults ? 'ok' : undefined;
}

/**
 * The formatted result of one micro-operation, such as a read, within a transaction. `isNamed` is true if the
 * micro-operation's key must stay visible when the response is shortened.
 */
interface StepResult {
  readonly text: string;
  readonly isNamed?: boolean;
}

/**
 * Returns the results of a transaction's micro-operations, or `undefined` if the output does not come from a
 * transaction.
 */
function resultsOfSteps(
  output: unknown,
  limit: number,
  list: FormatList,
  named: ReadonlySet<string>,
): readonly StepResult[] | undefined {
  return (
    logStepsOf(output)?.flatMap((step) => logResults(step, limit, named)) ??
    microOperationsOf(output)?.flatMap((step) => {
      if (step[0] === 'r')
        return { text: readOf(step, list), isNamed: named.has(formatKey(step[1] as string)) };
      return step[0] === 'rp' ? { text: formatValue(step[2], limit) } : [];
    })
  );
}

/**
 * Formats the events that a watch received, as in `x = 1, y deleted`. If there are too many, only the events whose text
 * or key is in `named` are kept.
 */
function formatEvents(events: readonly unknown[], room: number, named: ReadonlySet<string>): string {
  const pairs = events.map((event) => [event].flat());
  const texts = pairs.map(
    ([key, value]) =>
      `${formatKey(key as string)} ${value === null ? 'deleted' : `= ${formatValue(value, 12)}`}`,
  );
  const isNamed = (text: string, i: number): boolean => named.has(text) || named.has(String(pairs[i]?.[0]));
  const isLong = texts.join(', ').length > room && texts.some(isNamed);
  return truncate((isLong ? elide(texts, isNamed) : texts).join(', ') || 'no events', room);
}

/** Replaces the parts for which `keep` returns false with `…`. Consecutive parts share a single `…`. */
function elide(parts: readonly string[], keep: (part: string, i: number) => boolean): string[] {
  return parts
    .map((part, i) => (keep(part, i) ? part : '…'))
    .filter((part, i, all) => part !== '…' || all[i - 1] !== '…');
}

const MAY_BE_REFUSED: ReadonlySet<string> = new Set(['cas', 'acquire', 'use', 'release', 'renew']);

/**
 * Formats a response that is a tuple of fields rather than a list of values, as in `token 319`,
 * `confirmed, 2 paid, 6 shipped` or `commit 5`.
 */
function namedFields(f: string, output: readonly unknown[], limit: number): string | undefined {
  const [first, ...rest] = output.map((part) => formatValue(part, limit));
  if (f === 'acquire' && output.length === 2) return `token ${first}`;
  if (f === 'owned' && Array.isArray(output[2]))
    return `${plural(output[2].length, 'key')} in epoch ${first}`;
  if (f === 'resize' && output.length === 4) return `${rest[0]} members, ${rest[1]} of ${rest[2]} keys moved`;
  // Several workloads have an operation named `settled`. In some it returns a tuple of fields, and in others a set of
  // names, which this function must not format. If the second element is a string too, the response is such a set.
  if (typeof output[0] !== 'string' || typeof output[1] === 'string') return undefined;
  if ((f === 'status' || f === 'settled') && output.length === 4)
    return `${first}, ${rest[0]} paid, ${rest[1]} shipped${output[3] === 0 ? '' : `, ${rest[2]} on hold`}`;
  return (f === 'outcome' || f === 'settled') && output.length === 2
    ? transactionState(output, limit)
    : undefined;
}

type LogStep = readonly [f: 'send' | 'poll', ...content: unknown[]];

/**
 * Interprets a value as the sends and polls of a transaction, in the format of Jepsen's Kafka tests:
 * `[["send", "x", 5], ["poll"]]`. Returns undefined for any other value.
 */
function logStepsOf(content: unknown): readonly LogStep[] | undefined {
  const isLog =
    Array.isArray(content) &&
    content.length > 0 &&
    content.every((step: unknown) => Array.isArray(step) && (step[0] === 'send' || step[0] === 'poll'));
  return isLog ? (content as unknown as readonly LogStep[]) : undefined;
}

/**
 * Formats the result of a send or a poll on a Kafka-style log. A send shows the offset of its message, as in `at 3`. A
 * poll shows offsets and values, as in `x = [3:5 4:6]` or `x = [3:5 … 9:11]`.
 */
function logResults(
  [f, first, second]: LogStep,
  limit: number,
  named: ReadonlySet<string>,
): readonly StepResult[] {
  if (f === 'send')
    return Array.isArray(second) && second.length === 2 ? [{ text: `at ${formatValue(second[0], 12)}` }] : [];
  const polled = typeof first === 'object' && first !== null ? Object.entries(first) : [];
  if (polled.length === 0) return [{ text: 'nothing' }];
  return polled.map(([key, entries]) => {
    const pairs = Array.isArray(entries) ? (entries as readonly unknown[]) : [];
    const shown = pairs.map((pair) =>
      [pair]
        .flat()
        .map((part) => formatValue(part, 12))
        .join(':'),
    );
    const keep = (_: string, i: number): boolean =>
      i === 0 || i === shown.length - 1 || named.has(formatValue([pairs[i]].flat()[0], 12));
    const text = `${formatKey(key)} = [${(shown.join(' ').length > limit ? elide(shown, keep) : shown).join(' ')}]`;
    return { text, isNamed: named.has(formatKey(key)) };
  });
}

/** Formats the state of an atomic commit on one node, as in `prepared`, `commit 5` or `commit without its value`. */
function transactionState([state, written]: readonly unknown[], limit: number): string {
  if (written !== null)
    return `${formatValue(state, limit)} ${state === 'abort' ? 'with its value ' : ''}${formatValue(written, limit)}`;
  return state === 'commit' ? 'commit without its value' : formatValue(state, limit);
}

/**
 * Interprets a value as a transaction's micro-operations, such as `[["append", "x", 1], ["r", "y", null]]`. Returns
 * `undefined` if the value is not a transaction.
 */
export function microOperationsOf(
  content: unknown,
): readonly (readonly [f: string, key: unknown, value?: unknown])[] | undefined {
  if (!Array.isArray(content) || content.length === 0) return undefined;
  const isTransaction = content.every(
    (part: unknown) =>
      Array.isArray(part) && (part.length === 2 || part.length === 3) && typeof part[0] === 'string',
  );
  return isTransaction
    ? (content as readonly (readonly [f: string, key: unknown, value?: unknown])[])
    : undefined;
}

/** Formats one micro-operation of a transaction, as in `append x 1`, `read y` or `read y → [1 2]`. */
export function formatMicroOperation(
  [f, key, content]: readonly [f: string, key: unknown, value?: unknown],
  list: FormatList = fromStart,
): string {
  if (f === 'rp') return `select ${formatPredicate(key)}${content ? ` → ${formatValue(content, 32)}` : ''}`;
  const verb = f === 'r' ? 'read' : f === 'w' ? 'write' : formatName(f);
  const operand =
    content === null || content === undefined
      ? ''
      : `${verb === 'read' ? ' →' : ''} ${Array.isArray(content) ? list(content, 32, key) : formatValue(content, 32)}`;
  return `${verb} ${formatKey(key as string)}${operand}`;
}

function readOf(
  [, key, content]: readonly [f: string, key: unknown, value?: unknown],
  list: FormatList,
): string {
  return `${formatKey(key as string)} = ${Array.isArray(content) ? list(content, 32, key) : formatValue(content, 32)}`;
}

/**
 * Returns whether a response reveals the state of the object, as the response to a read does. If the operation is a
 * delete or has an input (as a write does), a `null` response is treated as a mere acknowledgment.
 */
export function revealsState({ f, input, outcome, output, foundNothing }: Completion): boolean {
  const isAcknowledgement =
    output === undefined || (output === null && (f === 'delete' || (input !== undefined && input !== null)));
  return outcome === 'ok' && (foundNothing === true || !isAcknowledgement);
}

/** Returns the name of a run's system, in a form that is safe to print. */
export const nameOfSystem = ({ name }: Pick<Plan, 'name'>): string => systemName(name);

/** Returns the kinds of fault that a run may inject. */
export const faultNamesOf = ({ faults }: Pick<Plan, 'faults'>): readonly string[] => [
  ...new Set(faults.map(({ fault }) => fault)),
];

/** Formats a predicate. `["mod", 2, 0]` becomes `value % 2 = 0`, and other predicates are shown as plain values. */
function formatPredicate(predicate: unknown): string {
  const [name, divisor, remainder] = [predicate].flat();
  return name === 'mod'
    ? `value % ${formatValue(divisor, 12)} = ${formatValue(remainder, 12)}`
    : formatValue(predicate, 24);
}
