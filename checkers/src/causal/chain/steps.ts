import type { ChainStep } from '../../checker.ts';
import { OK } from '../../history/outcome-codes.ts';
import { joinNames } from '../../phrases.ts';
import { transactionOf, WRITE } from '../../transactions/columns.ts';
import { lastWriteTo } from '../../transactions/registers/register-reads.ts';
import type { CausalBase } from '../base.ts';
import {
  linksOf,
  readerOf,
  readFrom,
  sessionOf,
  type Contradiction,
  type MissedWrite,
} from './contradiction.ts';
import { isLaterInSession } from './paths.ts';
import { keyOf, readPhrase, verbOf, writePhrase } from './phrases.ts';

/**
 * A proof that no order explains some reads, together with the context that is needed to present it as numbered steps.
 */
interface Chain extends Contradiction {
  readonly base: CausalBase;
  /** The transactions that prove the violation. The explanation presents them in this order, as numbered steps. */
  readonly members: readonly number[];
  /** Those of the {@link MissedWrite.dependencies} that are shown. */
  readonly dependencies: readonly (readonly number[])[];
}

/**
 * Explains a contradiction as a list of steps, one per transaction, with causes before their effects. A step mentions
 * only the reads and writes that matter to the contradiction.
 */
export function stepsOf(base: CausalBase, contradiction: Contradiction): ChainStep[] {
  const { txns, source } = base;
  const { missed, earlier } = contradiction;
  const closed = missed.length === 0 ? [...earlier, earlier[0]] : earlier;
  const paths = [closed, ...missed.map(({ path }) => path)];
  const dependencies = [];
  for (const path of missed.flatMap((each) => each.dependencies ?? [])) {
    const shown = new Set(paths.flat());
    if (path.every((t) => shown.has(t))) continue;
    dependencies.push(path);
    paths.push(path);
  }
  const reads = [
    ...paths.flatMap((path) => linksOf(path).map(([from, to]) => readFrom(base, from, to))),
    ...missed.map(({ micro }) => micro),
  ].filter((m) => m >= 0);
  const writes = [
    ...reads.filter((m) => source[m] >= 0).map((m) => lastWriteTo(txns, source[m], txns.key[m])),
    ...missed.map(({ micro, path }) => lastWriteTo(txns, path[0], txns.key[micro])),
  ];
  const micros = [...new Set([...reads, ...writes])].filter((m) => m >= 0).toSorted((a, b) => a - b);
  const members = missed.length === 0 ? earlier : causesFirst(base, paths.flat());
  const chain = { ...contradiction, base, members, dependencies };
  return members.map((t) =>
    stepOf(
      chain,
      t,
      micros.filter((m) => transactionOf(txns, m) === t),
    ),
  );
}

/**
 * Sorts transactions by invocation, except that each one is placed after the transactions that it read from and after
 * its predecessors in its session.
 */
function causesFirst(base: CausalBase, transactions: readonly number[]): number[] {
  const remaining = [...new Set(transactions)].toSorted((a, b) => a - b);
  const isCause = (a: number, b: number): boolean =>
    isLaterInSession(base, a, b) || readFrom(base, a, b) >= 0;
  const ordered: number[] = [];
  while (remaining.length > 0) {
    const next = remaining.findIndex((t) => !remaining.some((other) => isCause(other, t)));
    ordered.push(...remaining.splice(Math.max(0, next), 1));
  }
  return ordered;
}

function stepOf(chain: Chain, t: number, micros: readonly number[]): ChainStep {
  const { base, members, missed } = chain;
  const { txns, source } = base;
  const follows = members.slice(0, members.indexOf(t)).some((other) => isLaterInSession(base, other, t));
  const clauses = [...new Set(micros.map((m) => clause(chain, m)))];
  const own = missed.filter((each) => readerOf(each) === t);
  const sentences = [
    `${follows ? 'Then session' : 'Session'} ${sessionOf(base, t)} ${joinNames(clauses) || 'continued'}${clauses.length > 1 ? ', in one operation' : ''}.`,
    ...(txns.outcome[t] === OK ? [] : ['It got no response, but the write took effect.']),
    ...chain.dependencies
      .filter((path) => path.at(-1) === t)
      .map((path) => `This step depends on ${steps(chain, [path[0]])}${through(chain, path)}.`),
    ...own.map((each) => consequence(chain, each, micros)),
    ...(missed.length === 0 && t === members.at(-1)
      ? ['But step 1, which led to this step, had already read that value.']
      : []),
  ];
  const idsOf = (transactions: readonly number[]): number[] =>
    [...new Set(transactions)].map((each) => txns.operation[each]);
  return {
    operation: txns.operation[t],
    text: sentences.join(' '),
    readFrom: idsOf(micros.map((m) => source[m]).filter((writer) => writer >= 0)),
    missed: idsOf(own.map(({ path }) => path[0])),
  };
}

/**
 * Describes one read or write for a numbered step of an explanation, for example `wrote 1 to x` or
 * `read 1 from x (written in step 2)`.
 */
function clause(chain: Chain, m: number): string {
  const { txns, source } = chain.base;
  if (txns.kind[m] === WRITE) return String(writePhrase(txns, m));
  if (source[m] < 0) return String(readPhrase(txns, m));
  return `${readPhrase(txns, m)} (${verbOf(txns, m, 'written')} in ${steps(chain, [source[m]])})`;
}

/** Given a read that missed a write, returns sentences that explain what this implies. */
function consequence(chain: Chain, each: MissedWrite, micros: readonly number[]): string {
  const { base, missed, earlier } = chain;
  const { micro, path } = each;
  const skipped = steps(chain, [path[0]]);
  const isOwn = path.length === 2 && isLaterInSession(base, path[0], path[1]);
  const it = micros.some((m) => keyOf(base.txns, m).text !== keyOf(base.txns, micro).text)
    ? `for ${keyOf(base.txns, micro)}, it`
    : 'it';
  const knew = `${it} already knew about ${skipped}${isOwn ? ' (its own write)' : through(chain, path)}`;
  if (base.source[micro] < 0) return `But ${knew}.`;
  const returned = steps(chain, [base.source[micro]]);
  if (missed.length === 1)
    return `But ${knew}, and ${skipped} came after ${returned}${through(chain, earlier)}.`;
  const demand = `${knew.charAt(0).toUpperCase()}${knew.slice(1)}, so ${skipped} must come before ${returned}.`;
  return each === missed.at(-1)
    ? `${demand} But ${returned} comes before ${skipped}${through(chain, earlier)}.`
    : demand;
}

/**
 * Returns a phrase that explains why the start of a path precedes its end, such as
 * ` through steps 2 and 4, because of step 5`. The phrase is empty if the two are directly related.
 */
function through(chain: Chain, path: readonly number[]): string {
  const { base, missed } = chain;
  const between = path.slice(1, -1);
  const demanding = linksOf(path)
    .filter(([from, to]) => !isLaterInSession(base, from, to) && readFrom(base, from, to) < 0)
    .flatMap(
      ([from, to]) => missed.find((each) => each.path[0] === from && base.source[each.micro] === to) ?? [],
    )
    .map(readerOf);
  return [
    between.length > 0 ? ` through ${steps(chain, between)}` : '',
    demanding.length > 0 ? `, because of ${steps(chain, demanding)}` : '',
  ].join('');
}

/** Refers to transactions by their step numbers, for example `step 2`, `steps 2, 3 and 5` or `steps 2 to 5`. */
function steps({ members }: Chain, transactions: readonly number[]): string {
  const numbers = [...new Set(transactions)].map((t) => members.indexOf(t) + 1);
  if (numbers.length > 2 && numbers.every((number, i) => number === numbers[0] + i))
    return `steps ${numbers[0]} to ${numbers.at(-1)}`;
  return `${numbers.length === 1 ? 'step' : 'steps'} ${joinNames(numbers)}`;
}
