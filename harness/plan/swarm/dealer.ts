import type { Random } from '../../random.ts';

/** Maps each setting of one test to its value. A setting is identified by its name and its list of choices. */
type Hand = Map<string, unknown>;

/**
 * Chooses the settings of successive tests so that a few tests cover many combinations. A swarm on real nodes has time
 * for only a few tests, and independent random choices would often omit a value, or repeat the same combination.
 *
 * The choices of a setting are dealt like a deck of cards: no entry of the list is used again until all entries have
 * been used. A value that is listed twice is therefore chosen twice as often. Among the remaining entries, the dealer
 * prefers the value that has least often been combined with the current test's other settings. This is a greedy
 * construction of a covering array, similar to AETG (Cohen et al., 1997), so it does not guarantee that every pair of
 * values is covered.
 */
export class Dealer {
  readonly #earlier: Hand[] = [];
  readonly #groups = new Map<Hand, unknown>();
  #current: Hand = new Map();
  #group: unknown;

  /**
   * Puts the current test into a group. The settings that are chosen afterward are dealt from decks that only this group
   * uses, so that every value occurs in every group.
   */
  enter(group: unknown): void {
    this.#group = group;
  }

  /**
   * Chooses the value of a setting for the current test. `random` breaks ties, so in the first test the result equals
   * `random.pick(choices)`. Values are compared with `===`. Throws a `RangeError` if there are no choices.
   *
   * The running time is O(earlier tests × settings × choices).
   */
  pick<T>(name: string, choices: readonly T[], random: Random): T {
    const setting = JSON.stringify([name, choices]);
    const deck = this.#deckOf(setting, choices, this.#group);
    const costs = deck.map((value) =>
      this.#repetition(this.#earlier.filter((hand) => hand.get(setting) === value)),
    );
    const lowest = Math.min(...costs);
    const value = random.pick(deck.filter((_, i) => costs[i] === lowest));
    this.#current.set(setting, value);
    return value;
  }

  /**
   * Like {@link pick}, but takes any of the remaining entries, from a deck that all groups share. Use it for dozens of
   * settings that have the same choices. `pick` would tend to give the same value to those that have agreed so far,
   * so that they would hardly ever be separated.
   */
  pickAny<T>(name: string, choices: readonly T[], random: Random): T {
    const setting = JSON.stringify([name, choices]);
    const value = random.pick(this.#deckOf(setting, choices));
    this.#current.set(setting, value);
    return value;
  }

  /** Returns the entries of a setting's list that have not been used since the deck was last full. */
  #deckOf<T>(setting: string, choices: readonly T[], group?: unknown): readonly T[] {
    const uses = this.#earlier.filter((hand) => hand.has(setting));
    const deck = [...choices];
    const dealt = uses.filter((hand) => group === undefined || this.#groups.get(hand) === group);
    for (const hand of dealt.slice(dealt.length - (dealt.length % choices.length)))
      deck.splice(deck.indexOf(hand.get(setting) as T), 1);
    return deck;
  }

  /** Ends the current test. Later calls of {@link pick} choose the settings of the next test. */
  nextTest(): void {
    this.#earlier.push(this.#current);
    this.#groups.set(this.#current, this.#group);
    this.#current = new Map();
    this.#group = undefined;
  }

  /**
   * Scores a candidate value by how much it would make the current test repeat earlier ones. `hands` holds the settings
   * of the earlier tests that used this value. Every pair of values that has already been tried counts as 1. Triples
   * count for less, so they mostly break ties.
   */
  #repetition(hands: readonly Hand[]): number {
    const settings = [...this.#current];
    const shared = hands.map((hand) => settings.filter(([name, value]) => hand.get(name) === value));
    const pairs = new Set(shared.flat()).size;
    const triples = shared.reduce((sum, { length }) => sum + (length * (length - 1)) / 2, 0);
    return Math.min(1, hands.length) + pairs + triples / (settings.length + 1);
  }
}
