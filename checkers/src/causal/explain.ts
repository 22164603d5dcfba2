import type { Anomaly } from '../checker.ts';
import { REQUIREMENTS, type SessionGuarantee } from '../sessions/guarantees.ts';
import { transactionOf, type Transactions } from '../transactions/columns.ts';
import type { CausalBase } from './base.ts';
import { linksOf, readerOf, readFrom, type Contradiction, type MissedWrite } from './chain/contradiction.ts';
import { causalPath, isLaterInSession, withoutPassed } from './chain/paths.ts';
import { stepsOf } from './chain/steps.ts';
import { summaryOf } from './chain/summary.ts';
import { type CausalStep, type OrderConstraints, findEdge } from './commit-order.ts';
import type { WeakViolation } from './weak.ts';
import { phrase, explanationOf, explained } from '../phrase.ts';

const CAUSAL_RULE =
  'Causal consistency requires a session to see every write that its earlier reads and writes depend on, or a newer write.';

/**
 * A sentence for each consistency model that states what it requires, for users who are not familiar with the model.
 */
const RULES: Readonly<Record<ChainModel, string>> = {
  CC: 'Causal consistency requires the reads of one transaction to agree on the order of the writes.',
  CCv: 'Causal consistency with convergence requires all sessions to agree on the order of the writes.',
  CM: 'Causal memory requires each session to see the writes in one consistent order.',
  PRAM:
    'PRAM requires each session to see the writes in one consistent order, ' +
    'in which every session’s writes appear as they were issued.',
  ...REQUIREMENTS,
  'session guarantees':
    'Together, the session guarantees require a session to see every write that its earlier reads and writes depend on.',
  'read atomic':
    'Read atomic requires a transaction to see either all of another transaction’s writes or none of them.',
  'read committed':
    'Once a transaction has seen one write of another transaction, its later ' +
    'reads must see all of that transaction’s writes, or newer ones.',
};

/** The consistency models for which a violation is explained as a numbered list of transactions. */
export type ChainModel =
  | SessionGuarantee
  | 'session guarantees'
  | 'PRAM'
  | 'CC'
  | 'CCv'
  | 'CM'
  | 'read atomic'
  | 'read committed';

/**
 * A read (`micro`) that failed to return the write of transaction `skipped`, even though its session knew about that
 * write.
 */
export interface SkippedWrite extends Pick<MissedWrite, 'dependencies'> {
  readonly micro: number;
  readonly skipped: number;
  /**
   * A path of transactions that shows how the reader knew about the write that it failed to return. It leads from the
   * write to the reader. The default is the causal path through the fewest sessions.
   */
  readonly path?: readonly number[] | undefined;
}

/**
 * Builds the anomaly for a cycle of transactions. Each edge comes from session order, from reads-from, or from a
 * constraint that a read imposes on the order of writes. In some models, such as causal memory, these constraints also
 * add writes to a session's causal past. Pass `constraints` for such a model.
 */
export function describeCycle(
  base: CausalBase,
  model: ChainModel,
  steps: readonly (Pick<CausalStep, 'from' | 'to' | 'micro'> & Pick<SkippedWrite, 'path' | 'dependencies'>)[],
  constraints?: OrderConstraints,
): Anomaly {
  const rank = ({ from, to, micro }: (typeof steps)[number]): number =>
    micro ?? (readFrom(base, from, to) >= 0 ? -1 - to : -Infinity);
  const last = steps.indexOf(steps.reduce((best, step) => (rank(step) > rank(best) ? step : best)));
  const rotated = [...steps.slice(last + 1), ...steps.slice(0, last + 1)];
  const skips = rotated.flatMap(({ from, micro, path, dependencies }) =>
    micro === undefined ? [] : { micro, skipped: from, path, dependencies },
  );
  // Some edges of the cycle are ordering constraints that a read imposed. Cut the cycle at those edges, so that each
  // remaining stretch consists only of session order and reads-from.
  const stretches: number[][] = [[]];
  for (const { from, micro } of rotated) {
    stretches.at(-1)?.push(from);
    if (micro !== undefined) stretches.push([]);
  }
  const earlier = stretches.flatMap((stretch) =>
    stretch.length > 2 && isCausalModel(model)
      ? causalPath(base, stretch[0], stretch.at(-1) as number)
      : withoutPassed(base, stretch),
  );
  return anomalyOf(base, model, { missed: missedWrites(base, skips, earlier, constraints), earlier });
}

/**
 * Builds the anomaly for a stale read. The reader knew about a write W, but returned either the initial value or a
 * write that causally precedes W.
 */
export function describeStale(
  base: CausalBase,
  model: ChainModel,
  stale: SkippedWrite & {
    /**
     * A path of transactions that shows why the read is stale. It leads from the write that was returned to the newer
     * write that was skipped. The default is the causal path through the fewest sessions.
     */
    readonly earlier?: readonly number[] | undefined;
  },
  constraints?: OrderConstraints,
): Anomaly {
  const from = base.source[stale.micro];
  const earlier =
    from < 0
      ? []
      : withoutPassed(base, stale.earlier ?? causalPath(base, from, stale.skipped, constraints?.edges));
  return anomalyOf(base, model, { missed: missedWrites(base, [stale], earlier, constraints), earlier });
}

/** Builds the anomaly for a transaction whose reads cannot be explained by any order of its causal past. */
export function describeWeak(base: CausalBase, { reads }: WeakViolation): Anomaly {
  const skips = reads.map(({ skipped }, i) => ({ micro: reads[(i + 1) % reads.length].micro, skipped }));
  const earlier = reads.flatMap(({ source, skipped }) =>
    source < 0 ? [] : causalPath(base, source, skipped),
  );
  return anomalyOf(base, 'CC', { missed: missedWrites(base, skips, earlier), earlier });
}

/**
 * Explains how each reader knew about the write that it skipped, by finding a path from the write to the reader.
 *
 * These paths, and the path `earlier`, may use an edge from `constraints`. Such an edge exists because some other read
 * also skipped a write, so an explanation for that read is inserted at the front of the result. To avoid a circular
 * argument, an edge is justified only with edges that were found before it.
 */
function missedWrites(
  base: CausalBase,
  skips: readonly SkippedWrite[],
  earlier: readonly number[],
  constraints?: OrderConstraints,
): MissedWrite[] {
  const edgeOf = (from: number, to: number): number =>
    constraints ? findEdge(constraints.edges, 0, from, to) : -1;
  const withPath = ({ micro, skipped, path, dependencies }: SkippedWrite): MissedWrite => {
    if (path) return { micro, path: withoutPassed(base, path), dependencies };
    const edge = edgeOf(skipped, base.source[micro]);
    const reader = transactionOf(base.txns, micro);
    return {
      micro,
      path: causalPath(base, skipped, reader, constraints?.edges, edge < 0 ? undefined : edge),
    };
  };
  const missed = skips.map(withPath);
  const paths = [earlier, ...missed.map(({ path }) => path)];
  for (const path of paths)
    for (const [from, to] of linksOf(path)) {
      const isKnown =
        isLaterInSession(base, from, to) ||
        readFrom(base, from, to) >= 0 ||
        missed.some((each) => each.path[0] === from && base.source[each.micro] === to);
      const micro = isKnown ? undefined : constraints?.micro[edgeOf(from, to)];
      if (micro === undefined) continue;
      missed.unshift(withPath({ micro, skipped: from }));
      paths.push(missed[0].path);
    }
  return missed;
}

/**
 * Rewrites the explanation of an anomaly so that it refers to operations and sessions instead of transaction names such
 * as `T3`. It is used for anomalies that are not presented as a causal chain of numbered steps, such as a read of a
 * value that was never written.
 */
export function withSessionNames(txns: Transactions, anomaly: Anomaly): Anomaly {
  const named = explanationOf(anomaly).withMentions((mention, index) => {
    const { kind, operation: id } = mention;
    if (kind !== 'transaction') return mention;
    if (id === undefined) return 'no operation';
    const session = txns.processes[txns.process[txns.operation.indexOf(id)]];
    return `${index === 0 ? 'Session' : 'session'} ${session} (operation ${id})`;
  });
  return { ...anomaly, ...explained(named) };
}

const isCausalModel = (model: ChainModel): boolean => model === 'CC' || model === 'CCv' || model === 'CM';

function anomalyOf(base: CausalBase, model: ChainModel, contradiction: Contradiction): Anomaly {
  const { txns } = base;
  const { missed, earlier } = contradiction;
  const last = missed.at(-1);
  const chain = stepsOf(base, contradiction);
  const summary = summaryOf(base, contradiction);
  const rule =
    last === undefined
      ? 'A read cannot return a write that depends on the read itself.'
      : missed.length === 1 && isCausalModel(model)
        ? CAUSAL_RULE
        : RULES[model];
  return {
    kind: kindOf(model, contradiction),
    ...(last && missed.length === 1 && { key: txns.keys[txns.key[last.micro]] }),
    operations: chain.map(({ operation }) => operation),
    impossible: txns.operation[last ? readerOf(last) : earlier[0]],
    ...explained(phrase`${summary} ${rule}`, summary),
    rule,
    chain,
  };
}

/**
 * Returns the kind of anomaly for a contradiction. In the terms of Bouajjani et al. (2017), a causal cycle is CyclicCO,
 * a missed write is WriteCOInitRead, an overwritten value is WriteCORead, and conflicting orders are CyclicCF, CyclicHB
 * or WriteHBInitRead. A violation of a session guarantee is named after the guarantee.
 */
function kindOf(model: ChainModel, { missed, earlier }: Contradiction): string {
  if (!isCausalModel(model) && model !== 'read atomic' && model !== 'read committed') return model;
  if (missed.length === 0) return 'causal cycle';
  if (model === 'read atomic') return 'fractured read';
  if (model === 'read committed') return 'non-monotonic read';
  if (missed.length > 1) return 'conflicting orders';
  return earlier.length === 0 ? 'missed write' : 'overwritten value';
}
