import { anomaly, atTime, clientName, defineChecker, extent, forms, subject } from 'knossos-js/authoring';
import {
  combine,
  type Anomaly,
  type Checker,
  type Verdict,
  type History,
  type Key,
  type Operation,
  type Operations,
} from 'knossos-js';
import { Placements, type Claim } from './placements.ts';
import { verdictOn } from '../verdict-on.ts';

export interface PlacementOptions {
  /**
   * The maximum number of keys that a membership change may move, as a multiple of the ideal number. Infinity disables
   * the check. The default is 1.6.
   */
  readonly moves?: number;
  /**
   * The maximum number of keys that a member may own, as a multiple of the average. Infinity disables the check. The
   * default is 1.75.
   */
  readonly share?: number;
}

/** An additional tolerance for random variation, in standard deviations. It matters when there are few keys. */
const TOLERATED_DEVIATIONS = 3;
/**
 * With very few keys, an uneven distribution is common even in a correct system. A key count above the limit is
 * therefore tolerated if random placement would produce it with at least this probability.
 */
const BY_CHANCE = 1e-8;

/**
 * Returns whether `count` keys are acceptable where `mean` keys are expected. The count may be up to `factor` times the
 * mean, plus a margin for random variation. A higher count is still accepted if it could plausibly occur by chance, as
 * estimated by the Chernoff bound.
 */
const isTolerated = (count: number, mean: number, factor: number): boolean =>
  count <= factor * mean + TOLERATED_DEVIATIONS * Math.sqrt(mean) ||
  count - mean - count * Math.log(count / mean) > Math.log(BY_CHANCE);

const { NUMBER } = forms;
const NAMES = forms.listOf(forms.NAME);
const RESIZED = forms.tupleOf({ before: NUMBER, after: NUMBER, moved: NUMBER, total: NUMBER });
const OWNED = forms.tupleOf({ epoch: NUMBER, members: NAMES, keys: NAMES });

/**
 * Returns a checker for the distribution of keys over the members of a cluster, as members join and leave. Each
 * membership change begins a new epoch.
 *
 * `owned` returns the keys of one node after all moves are complete, in the form `[epoch, members, keys]`. `resize`
 * changes the membership and returns `[before, after, moved, total]`, which are the number of members before and after
 * the change, the number of moved keys, and the total number of keys. `write` writes to a key.
 *
 * ```
 *   one owner   in each epoch, every written key has exactly one owner
 *   movement    a change moves about 1/n of the keys, where n is the larger number of members
 *   balance     no member owns many more keys than the average
 * ```
 *
 * Karger et al. (Consistent hashing, 1997) call the last two properties monotonicity and balance. The check makes one
 * pass over the history.
 */
export function placement<Ops extends Operations = Operations>(options: PlacementOptions = {}): Checker<Ops> {
  return defineChecker({
    name: 'placement',
    operations: {
      read: forms.WITHOUT_RESULT,
      write: forms.WITHOUT_RESULT,
      resize: { output: RESIZED },
      owned: { output: OWNED },
    },
    excusable: 'all',
    bytesPerOperation: 100,
    check: (history) => check(history, options),
  });
}

function check(history: History, { moves = 1.6, share = 1.75 }: PlacementOptions): Verdict {
  const placements = new Placements(history);
  const { resizes } = placements;
  const shares = [...placements.epochs.values()].flatMap((claims) => sharesOf(claims, placements, history));
  const factors = resizes.map(({ moved, ideal }) => moved / Math.max(1, ideal));
  const twoOwners = keysWithTwoOwners(placements);
  const noOwner = keysWithoutOwner(placements, history);
  const excessiveMoves = resizes.flatMap((resize) => {
    const { operation, before, after, moved, total, ideal } = resize;
    if (isTolerated(moved, ideal, moves)) return [];
    return [
      anomaly(
        'moved too many keys',
        [operation],
        `${subject(operation)} changed the cluster from ${before} to ${after} members${atTime(operation.callTime)}, which moved ${moved} of ${total} keys; moving one key in ${Math.max(before, after)} would have been enough.`,
      ),
    ];
  });
  const imbalances = shares.flatMap(({ claim, claims, owned, fairShare }) => {
    if (isTolerated(owned, fairShare, share)) return [];
    const operation = history.operation(claim.id);
    return [
      anomaly(
        'out of balance',
        claims.map(({ id }) => history.operation(id)),
        `${claim.node} reported to ${clientName(operation)}${atTime(operation.returnTime)} that it owns ${owned} of the ${Math.round(fairShare * claims.length)} keys that ${claims.length} members share.`,
      ),
    ];
  });
  const { size: keys } = placements.firstWrites;
  return {
    ...combine('placement', [
      verdictOn(
        'one owner',
        [...twoOwners, ...noOwner],
        [
          ...extent(distinctKeys(twoOwners), keys, 'keys', 'had two owners'),
          ...extent(distinctKeys(noOwner), keys, 'keys', 'had no owner'),
        ],
      ),
      verdictOn(
        'movement',
        excessiveMoves,
        extent(excessiveMoves.length, resizes.length, 'membership changes', 'moved too many keys'),
      ),
      verdictOn(
        'balance',
        imbalances,
        extent(imbalances.length, shares.length, 'nodes', 'owned far more keys than their share'),
      ),
    ]),
    facts: {
      resizes: resizes.length,
      'keys moved': resizes.reduce((sum, { moved }) => sum + moved, 0),
      'keys moved, ideally': Math.round(resizes.reduce((sum, { ideal }) => sum + ideal, 0)),
      'most moved, times the ideal': round(Math.max(0, ...factors)),
      'largest share, times the fair one': round(
        Math.max(0, ...shares.map(({ owned, fairShare }) => owned / Math.max(1, fairShare))),
      ),
      'reports of owned keys': [...placements.epochs.values()].flat().length,
    },
  };
}

/** Counts the keys that have anomalies. The same key may have an anomaly in several epochs, but is counted once. */
const distinctKeys = (anomalies: readonly Anomaly[]): number => new Set(anomalies.map(({ key }) => key)).size;

interface Share {
  readonly claim: Claim;
  /** Every member's report of the keys that it owns in this epoch (the period between two membership changes). */
  readonly claims: readonly Claim[];
  readonly owned: number;
  readonly fairShare: number;
}

const round = (factor: number): number => Math.round(100 * factor) / 100;

/**
 * Returns the number of keys that each member owns, along with the average. Only keys that were written before the
 * first `owned` call are counted.
 */
function sharesOf(claims: readonly Claim[], { firstWrites }: Placements, history: History): Share[] {
  const members = claims[0]?.members ?? [];
  const latest = new Map<string, Claim>();
  for (const claim of claims.toSorted((a, b) => call(a, history) - call(b, history)))
    if (members.includes(claim.node)) latest.set(claim.node, claim);
  if (latest.size < members.length) return [];
  const firstCall = Math.min(...[...latest.values()].map((claim) => call(claim, history)));
  const isWrittenBefore = (key: Key): boolean => {
    const write = firstWrites.get(key);
    return write !== undefined && history.return[write] < firstCall;
  };
  const shares = [...latest.values()].map((claim) => ({
    claim,
    owned: claim.keys.filter(isWrittenBefore).length,
  }));
  const fairShare = shares.reduce((sum, { owned }) => sum + owned, 0) / members.length;
  return shares.map((share) => ({ ...share, fairShare, claims: [...latest.values()] }));
}

function call({ id }: Claim, history: History): number {
  return history.call[id];
}

function keysWithTwoOwners({ epochs, operation }: Placements): Anomaly[] {
  return [...epochs.values()].flatMap((claims) => {
    const owner = new Map<Key, Claim>();
    const found: Anomaly[] = [];
    for (const claim of claims)
      for (const key of claim.keys) {
        const earlier = owner.get(key);
        if (earlier === undefined || earlier.node === claim.node) owner.set(key, claim);
        else
          found.push({
            ...anomaly(
              'two owners',
              [operation(earlier.id), operation(claim.id)],
              `${key} has two owners in epoch ${claim.epoch}: ${describeClaim(earlier, operation)}, and ${describeClaim(claim, operation)}.`,
            ),
            key,
          });
      }
    return found;
  });
}

/**
 * Finds keys that no node owns. Each epoch (the period between two membership changes) is checked separately, and only
 * for keys that were written before its first `owned` call. An epoch is skipped unless all nodes have reported their
 * keys, including members that have no clients.
 */
function keysWithoutOwner({ epochs, operation, firstWrites }: Placements, history: History): Anomaly[] {
  return [...epochs.values()].flatMap((claims) => {
    const reporting = new Set(claims.map(({ node }) => node));
    const nodes = new Set([...history.nodes, ...claims.flatMap(({ members }) => members)]);
    if (!nodes.isSubsetOf(reporting)) return [];
    const firstCall = Math.min(...claims.map((claim) => call(claim, history)));
    const owned = new Set<Key>();
    for (const { keys } of claims) for (const key of keys) owned.add(key);
    const [last] = claims.toSorted((a, b) => call(b, history) - call(a, history)) as [Claim];
    const missing: [Key, number][] = [];
    for (const [key, write] of firstWrites)
      if (history.return[write] < firstCall && !owned.has(key)) missing.push([key, write]);
    return missing.map(([key, write]) =>
      anomaly(
        'key without an owner',
        [operation(write), ...claims.map(({ id }) => operation(id))],
        `${subject(operation(write))} wrote to ${key}${atTime(operation(write).returnTime)}, but in epoch ${last.epoch} no node owns it.`,
      ),
    );
  });
}

function describeClaim({ id, node }: Claim, operation: (id: number) => Operation): string {
  return `${node} told ${clientName(operation(id))} that it owned the key${atTime(operation(id).returnTime)}`;
}
