import { messageOf } from '../evidence.ts';
import type { Undo } from '../scenario-cluster.ts';

/** The effects of a scenario that are still in force, each under a key, with the function that undoes it. */
export class UndoStack {
  readonly #pending = new Map<object, Undo>();

  /** Add an effect. If its key is present already, it replaces that effect and keeps its position. */
  set(key: object, undo: Undo): void {
    this.#pending.set(key, undo);
  }

  get(key: object): Undo | undefined {
    return this.#pending.get(key);
  }

  has(key: object): boolean {
    return this.#pending.has(key);
  }

  /** Remove an effect that has been undone. */
  delete(key: object): void {
    this.#pending.delete(key);
  }

  /** Undo all effects, the latest first. Returns the messages of the failures. Those effects remain, so that another call tries them again. */
  async undoAll(): Promise<readonly string[]> {
    const failures: string[] = [];
    for (const [key, undo] of [...this.#pending].toReversed()) {
      try {
        await undo();
        this.#pending.delete(key);
      } catch (error) {
        failures.push(messageOf(error));
      }
    }
    return failures;
  }
}
