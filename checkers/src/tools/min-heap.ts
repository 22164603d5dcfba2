import { doubled } from './doubled.ts';

/** A binary heap of integers, the one with the smallest rank first. `push` and `pop` take O(log n). */
export class MinHeap {
  size = 0;
  #items = new Int32Array(1024);
  readonly #rank: Int32Array;

  constructor(rank: Int32Array) {
    this.#rank = rank;
  }

  push(t: number): void {
    if (this.size === this.#items.length) this.#items = doubled(this.#items);
    const items = this.#items;
    const rank = this.#rank[t];
    let i = this.size++;
    while (i > 0) {
      const parent = (i - 1) >> 1;
      if (this.#rank[items[parent]] <= rank) break;
      items[i] = items[parent];
      i = parent;
    }
    items[i] = t;
  }

  pop(): number {
    const items = this.#items;
    const first = items[0];
    const last = items[--this.size];
    const rank = this.#rank[last];
    let i = 0;
    for (;;) {
      let child = 2 * i + 1;
      if (child >= this.size) break;
      if (child + 1 < this.size && this.#rank[items[child + 1]] < this.#rank[items[child]]) child++;
      if (rank <= this.#rank[items[child]]) break;
      items[i] = items[child];
      i = child;
    }
    items[i] = last;
    return first;
  }
}
