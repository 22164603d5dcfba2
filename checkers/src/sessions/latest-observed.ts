/** For one client at a time, the latest transactions of each other client that it has read from, by key. */
export class LatestObserved {
  /** For each pair of a writer and a key: the latest transaction read from, and the client that read it. */
  readonly #onKey: Int32Array;
  readonly #observedBy: Int32Array;
  /** For each writer: the latest transaction read from, its key, and the latest on all other keys. */
  readonly #latest: Int32Array;
  readonly #key: Int32Array;
  readonly #second: Int32Array;
  #client = -1;

  constructor(clients: number, pairs: number) {
    this.#onKey = new Int32Array(pairs);
    this.#observedBy = new Int32Array(pairs).fill(-1);
    this.#latest = new Int32Array(clients).fill(-1);
    this.#key = new Int32Array(clients).fill(-1);
    this.#second = new Int32Array(clients).fill(-1);
  }

  /** Start with the next client. Forgets all transactions observed before. */
  startClient(client: number): void {
    this.#client = client;
    this.#latest.fill(-1);
    this.#second.fill(-1);
  }

  record(writer: number, key: number, pair: number, t: number): void {
    if (t > this.onKey(pair)) {
      this.#onKey[pair] = t;
      this.#observedBy[pair] = this.#client;
    }
    if (this.#key[writer] === key) {
      if (t > this.#latest[writer]) this.#latest[writer] = t;
    } else if (t > this.#latest[writer]) {
      this.#second[writer] = this.#latest[writer];
      this.#latest[writer] = t;
      this.#key[writer] = key;
    } else if (t > this.#second[writer]) this.#second[writer] = t;
  }

  /** The latest transaction read from for a pair of writer and key, or −1. */
  onKey(pair: number): number {
    return this.#observedBy[pair] === this.#client ? this.#onKey[pair] : -1;
  }

  /** The latest transaction of a writer read from on any other key, or −1. */
  onOtherKeys(writer: number, key: number): number {
    return this.#key[writer] === key ? this.#second[writer] : this.#latest[writer];
  }
}
