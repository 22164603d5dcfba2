/** The replies to send in the next turn of the event loop. */
let waiting: (() => void)[] = [];

/** Resolves with the result of `answer` in the next turn of the event loop, as if a very fast server had replied. */
export const later = <T>(answer: () => T): Promise<T> =>
  new Promise((resolve) => {
    if (waiting.push(() => resolve(answer())) > 1) return;
    setImmediate(() => {
      const due = waiting;
      waiting = [];
      for (const act of due) act();
    });
  });
