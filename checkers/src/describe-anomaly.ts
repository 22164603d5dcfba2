import type { Anomaly, ChainStep, PossibleStates } from './checker.ts';
import { escapeControls } from './escape-controls.ts';
import { UNKNOWN_CALL_TIME } from './history/format/missing-calls.ts';
import type { History, Operation } from './history.ts';
import { print } from './linearizable/models/print.ts';
import { count as plural, keyInSentence } from './phrases.ts';

/**
 * Formats an anomaly as text. The explanation comes first. It is followed by up to 40 operations, shown with the states
 * that the object could be in, and then by the longest order of operations that the model allows.
 */
export function describeAnomaly(
  { kind, key, operations, explanation, impossible, canBe = [], subject, longestOrder, chain }: Anomaly,
  history: History,
  countedIn: string = 'events',
): string {
  const title = `  ${escapeControls(`${kind}${key === undefined ? '' : ` on ${keyInSentence(key)}`}: ${explanation}`)}\n`;
  if (chain) {
    const others = operations
      .filter((id) => !chain.some(({ operation }) => operation === id))
      .map((id) => `needed to rule out other writes: ${describeOperation(history.operation(id), countedIn)}`);
    return `${title}${indented([...describeChain(chain, impossible, history, countedIn), ...others])}`;
  }
  const states = ({ states: listed, count }: PossibleStates): string =>
    `${subject ?? 'the state'} ${count === 1 ? 'is' : 'can be'} ${listed.join(' or ')}${count > listed.length ? `, or ${count - listed.length} more` : ''}`;
  const lines = operations.slice(0, 40).flatMap((id) => {
    const line = describeOperation(history.operation(id), countedIn);
    const at = canBe.findLastIndex(({ operation }) => operation === id);
    if (id === impossible)
      return [`${line}  ✗`, ...(at > 0 ? [`  before it returns, ${states(canBe[at - 1])}`] : [])];
    const change = canBe[at]?.change;
    return at < 0
      ? line
      : [line, `  after it, ${states(canBe[at])}${change === undefined ? '' : ` (${change})`}`];
  });
  if (canBe.length > 0) lines.unshift(`initially, ${states(canBe[0])}`);
  if (operations.length > 40) lines.push(`and ${operations.length - 40} more`);
  if (longestOrder && longestOrder.operations.length > 0) {
    const { operations: ids, state } = longestOrder;
    const order = `${ids.length > 8 ? '… ' : ''}${ids.slice(-8).join(', ')}`;
    lines.push(
      `the best attempt at a valid order stops after ${plural(ids.length, 'operation')} (${order}), in the state ${state}`,
    );
  }
  return `${title}${indented(lines)}`;
}

const indented = (lines: readonly string[]): string =>
  lines.map((line) => `    ${escapeControls(line)}\n`).join('');

/** Formats a causal chain as a numbered list of operations, and shows where each operation is in the history. */
function describeChain(
  chain: readonly ChainStep[],
  impossible: number | undefined,
  history: History,
  countedIn: string,
): string[] {
  return chain.map(({ operation: id, text }, i) => {
    const operation = history.operation(id);
    const node = operation.node === undefined ? '' : ` at ${operation.node}`;
    const place = [`operation ${id}${node}`, ...spanOf(operation, countedIn)].join(', ');
    return `${i + 1}. ${text}  (${place})${id === impossible ? '  ✗' : ''}`;
  });
}

/**
 * Describes where an operation begins and ends in the history, such as `events 3 to 5`. Returns an empty list if the
 * history does not record calls.
 */
function spanOf({ call, return: returned, callTime }: Operation, countedIn: string): string[] {
  return callTime === UNKNOWN_CALL_TIME
    ? []
    : [`${countedIn} ${call} to ${returned === Infinity ? '∞' : returned}`];
}

function describeOperation(operation: Operation, countedIn: string): string {
  const { id, process, f, input, output, outcome } = operation;
  const argument = input === undefined ? '' : ` ${print(input)}`;
  const result = outcome === 'info' ? ' → ?' : output === undefined ? '' : ` → ${print(output)}`;
  const span = spanOf(operation, countedIn).map((text) => `  (${text})`);
  return `operation ${id}, client ${process}: ${f}${argument}${result}${span.join('')}`;
}
