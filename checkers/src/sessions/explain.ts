import type { CausalBase } from '../causal/base.ts';
import { lastWriteTo } from '../transactions/registers/register-reads.ts';
import { keyName, valueName } from '../transactions/anomaly-phrases.ts';
import type { Clients } from './clients.ts';
import type { SessionGuarantee, StaleRead } from './stale-read.ts';
import { actor, through as throughWhom, whenIn } from './guarantee-phrases.ts';

type Explanation = Omit<StaleRead, 'guarantee' | 'certain'>;

/** A read that skipped a write which its client knew of, because it had written it or read it. */
export interface SkippedWrite {
  readonly reader: number;
  readonly micro: number;
  readonly skipped: number;
  /** The transaction that the client had read from: the writer itself, or a later one by the same client. */
  readonly through: number;
}

/** Explains a skipped write that the client knew of by its own operations. */
export function explainDirect(
  base: CausalBase,
  clients: Clients,
  guarantee: SessionGuarantee,
  { reader, micro, skipped, through }: SkippedWrite,
  certain = true,
): Explanation {
  const { txns } = base;
  const key = txns.key[micro];
  const value = writtenBy(base, skipped, key);
  const keyText = keyName(txns, key);
  if (guarantee === 'read your writes')
    return explanationOf(
      base,
      { reader, micro, skipped },
      [],
      `wrote ${value} to ${keyText}${whenIn(txns, skipped)}`,
      certain,
    );
  const by = findReader(base, clients, { reader, micro, through }, guarantee === 'monotonic reads');
  const path = through === skipped ? [by] : [through, by];
  const observation =
    guarantee === 'monotonic reads'
      ? through === skipped
        ? `read ${value} from ${keyText}${whenIn(txns, by)}`
        : `read a successor of ${value} from ${keyText}${whenIn(txns, by)}`
      : `read${whenIn(txns, by)} a value that ${actor(txns, through)} wrote${
          through === skipped ? '' : ` after writing ${value} to ${keyText}${whenIn(txns, skipped)}`
        }`;
  return explanationOf(base, { reader, micro, skipped }, path, observation, certain);
}

/** Explains a skipped write that the client knew of through other clients. */
export function explainIndirect(
  base: CausalBase,
  { reader, micro, skipped }: Omit<SkippedWrite, 'through'>,
  path: readonly number[],
  certain: boolean,
): Explanation {
  const { txns } = base;
  const key = txns.key[micro];
  return explanationOf(
    base,
    { reader, micro, skipped },
    path,
    `knew${throughWhom(txns, path)} that ${actor(txns, skipped)} had written ${writtenBy(base, skipped, key)} to ${keyName(txns, key)}`,
    certain,
  );
}

function explanationOf(
  { txns, source }: CausalBase,
  { reader, micro, skipped }: Omit<SkippedWrite, 'through'>,
  path: readonly number[],
  how: string,
  certain: boolean,
): Explanation {
  const key = txns.key[micro];
  const from = source[micro];
  const read = valueName(txns, txns.value[micro]);
  const name = keyName(txns, key);
  const result =
    from < 0
      ? `the initial value of ${name}`
      : `${read} from ${name}, which ${actor(txns, from)} wrote earlier`;
  const qualifier = certain ? '' : ' (order inferred from causality and time)';
  return {
    key,
    transactions: [...(from < 0 ? [] : [from]), skipped, ...path, reader],
    explanation: `Client ${txns.processes[txns.process[reader]]} ${how}, and then${whenIn(txns, reader)} read ${result}${qualifier}.`,
  };
}

function writtenBy({ txns }: CausalBase, t: number, key: number): string {
  return valueName(txns, txns.value[lastWriteTo(txns, t, key)]);
}

/** The transaction with which the reader's client read from `through`, on the same key or on another. */
function findReader(
  { txns, source, position }: CausalBase,
  clients: Clients,
  { reader, micro, through }: Omit<SkippedWrite, 'skipped'>,
  same: boolean,
): number {
  for (let t = reader; t >= 0; t--) {
    if (position[t] < 0 || clients.of(t) !== clients.of(reader)) continue;
    for (let m = txns.start[t]; m < txns.start[t + 1]; m++)
      if (source[m] === through && (txns.key[m] === txns.key[micro]) === same) return t;
  }
  throw new Error(`no transaction read from T${through}: this is a bug`);
}
