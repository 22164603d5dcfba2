import type { Key } from 'knossos-js';
import type { Random } from '../../harness/random.ts';
import type { Afterwards } from '../../harness/workload.ts';
import { read, remember, write, type Step } from './steps.ts';

/** An acknowledged update, and those that its session had seen or made. */
interface Update extends Pick<Step, 'key' | 'witness'> {
  readonly value: number | null;
  readonly node: string;
  readonly causes: readonly Update[];
}

interface Shares {
  /** Of the updates of old keys. */
  readonly deletes: number;
  /** Of the scripts: the session takes a cause to another node, and writes there. */
  readonly moves: number;
}

/** The number of updates that joins choose from, and that readers look for. */
const REMEMBERED = { causes: 12, joins: 40 } as const;
/** A key is updated again only if so many were put aside after it. By then most nodes have it. */
const SPARE_KEYS = 8;
/** How often a session looks for an update, and how many joins it checks then. */
const MAX_TRIES = 100;
const MOST_CHECKED = 16;
/** A session that has not looked again after so many scripts of others has probably failed. */
const ABANDONED_AFTER = 12;

/**
 * Scripts for new sessions, against stores that track each dependency, as COPS does. If such a store loses a dependency, any other one
 * that has not arrived hides the mistake. So a *join* has one recent cause from another node, at any position among harmless ones:
 *
 * ```
 *   at n1   write x ─┐
 *   at n2            └─► read x, read an old key, write z, write y ─┐
 *   at n3                                                           └─► wait for n2's writes, read y, read x
 * ```
 */
export class Joins {
  readonly #unusedKey: () => Key;
  readonly #shares: Shares;
  /** The latest last. */
  readonly #recent: Update[] = [];
  /** For each node, the joins that no session has found there, the latest last. */
  readonly #unseen = new Map<string, Update[]>();
  /** Keys that were written once, each with a witness, the oldest first. */
  readonly #spare: { readonly key: Key; readonly witness: Key }[] = [];
  /** For each node and origin, the number of scripts until which a session counts as waiting there. */
  readonly #awaited = new Map<string, number>();
  #scripts = 0;

  constructor(unusedKey: () => Key, shares: Shares) {
    this.#unusedKey = unusedKey;
    this.#shares = shares;
  }

  script(node: string, random: Random): readonly Step[] {
    if (!this.#unseen.has(node)) this.#unseen.set(node, []);
    this.#scripts++;
    if (random.fraction() < this.#shares.moves) return this.#carry(node, random);
    const choice = random.fraction();
    const foreign = this.#recent.filter((update) => update.node !== node);
    const signal = choice < 0.4 ? this.#signalFor(node, random) : undefined;
    // The last step ends the session.
    if (signal) return [...this.#await(node, signal, random, MAX_TRIES), read(signal.key, 'end')];
    if (choice < 0.7 && foreign.length > 0) return this.#update([random.pick(foreign)], random);
    return this.#spare.length > 2 * SPARE_KEYS || random.fraction() < 0.6
      ? this.#update([], random)
      : this.#spareKey();
  }

  /** The latest update without causes of a node whose joins are unseen. One session waits for each, so that the others go on writing. */
  #signalFor(node: string, random: Random): Update | undefined {
    const origins = (this.#unseen.get(node) ?? [])
      .map((join) => join.node)
      .filter((origin) => (this.#awaited.get(`${node} ${origin}`) ?? 0) < this.#scripts);
    const origin = origins.length > 0 ? random.pick(origins) : undefined;
    return this.#recent.findLast((update) => update.node === origin && update.causes.length === 0);
  }

  /** The node of this join may lack its cause, too. */
  #carry(from: string, random: Random): Step[] {
    const latest = random.fraction() < 0.5 ? this.#recent.findLast(({ node }) => node === from) : undefined;
    const [first, key] = [latest?.key ?? this.#unusedKey(), this.#unusedKey()];
    const causes = [{ key: first, value: null, node: from, causes: [] }];
    const onSuccess = (value: number | null, node: string): void => {
      const unseen = node === from ? undefined : this.#unseen.get(node);
      if (unseen) remember(unseen, { key, value, node, causes }, REMEMBERED.joins);
    };
    return [(latest ? read : write)(first, 'move'), { ...write(key, 'end'), onSuccess }];
  }

  #spareKey(): Step[] {
    const [key, witness] = [this.#unusedKey(), this.#unusedKey()];
    const onSuccess = (): void => remember(this.#spare, { key, witness }, 4 * SPARE_KEYS);
    return [write(key, 'stay'), { ...write(witness, 'end'), onSuccess }];
  }

  /** An update of an unused key, or of an old one. With a cause, it is a join. */
  #update(wanted: readonly Update[], random: Random): Step[] {
    const old = this.#spare.length > SPARE_KEYS && random.fraction() < 0.4 ? this.#spare.shift() : undefined;
    const isDelete = old !== undefined && random.fraction() < this.#shares.deletes;
    const [key, witness] = [old?.key ?? this.#unusedKey(), isDelete ? old.witness : undefined];
    const causes: Update[] = [];
    const before = [
      ...wanted.map((cause) => lookFor(cause, 'stay', (isThere) => void (isThere && causes.push(cause)))),
      ...Array.from({ length: wanted.length * random.below(5) }, () => [this.#harmless(random)]),
      ...(old ? [[read(key, 'stay')]] : []),
    ];
    const onSuccess = (value: number | null, node: string): void => {
      const update = { key, witness, value, node, causes };
      if (wanted.every((cause) => cause.causes.length === 0))
        remember(this.#recent, update, REMEMBERED.causes);
      for (const [other, unseen] of this.#unseen)
        if (other !== node && causes.some((cause) => cause.node !== other))
          remember(unseen, update, REMEMBERED.joins);
    };
    const last: Step = { f: isDelete ? 'delete' : 'write', key, afterwards: 'end', onSuccess };
    return [...random.shuffle(before).flat(), last];
  }

  #harmless(random: Random): Step {
    const old = this.#spare.length > 0 && random.fraction() < 0.8 ? random.pick(this.#spare) : undefined;
    return old ? read(old.witness, 'hurry') : write(this.#unusedKey(), 'hurry');
  }

  /** Waits for an update without causes. If that was late, the node has just caught up with its origin, and perhaps not with the others. */
  #await(node: string, signal: Update, random: Random, tries: number): Step[] {
    const link = `${node} ${signal.node}`;
    this.#awaited.set(link, this.#scripts + ABANDONED_AFTER);
    return lookFor(signal, 'stay', (isThere) => {
      if (!isThere) return tries > 1 ? this.#await(node, signal, random, tries - 1) : [];
      this.#awaited.delete(link);
      const joins = (this.#unseen.get(node) ?? []).filter((join) => join.node === signal.node);
      return this.#check(node, random.shuffle(joins).slice(0, MOST_CHECKED));
    });
  }

  /** Reads joins, and the causes of those that are there. */
  #check(node: string, [join, ...others]: readonly Update[]): Step[] {
    if (join === undefined) return [];
    return lookFor(join, 'hurry', (isThere) => {
      const unseen = this.#unseen.get(node) ?? [];
      if (isThere && unseen.includes(join)) unseen.splice(unseen.indexOf(join), 1);
      const causes = isThere ? join.causes.flatMap((cause) => [cause, ...cause.causes]) : [];
      return [...causes.map(({ key }) => read(key, 'hurry')), ...this.#check(node, others)];
    });
  }
}

/** The reads that show whether a node has an update. `next` may return more steps. */
function lookFor(
  { key, value, witness }: Update,
  afterwards: Afterwards,
  next: (isThere: boolean) => Step[] | void,
): Step[] {
  const last = { ...read(key, afterwards), onSuccess: (found: number | null) => next(found === value) };
  return witness === undefined ? [last] : [read(witness, 'hurry'), last];
}
