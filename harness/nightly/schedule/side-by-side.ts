/**
 * Run jobs in their order, as many at once as there is room for.
 *
 * @param next returns the next job, or undefined if there is none. It is called when there is room for another job, and again
 * whenever one has ended.
 * @param sizeOf how much room a job takes. One that takes more than there is runs alone.
 */
export async function sideBySide<Job>(
  next: () => Job | undefined,
  sizeOf: (job: Job) => number,
  room: number,
  run: (job: Job) => Promise<void>,
): Promise<void> {
  const running = new Set<Promise<void>>();
  let free = room;
  for (;;) {
    while (free < 1) await Promise.race(running);
    const job = next();
    if (job === undefined) {
      if (running.size === 0) return;
      await Promise.race(running);
      continue;
    }
    const size = Math.min(room, sizeOf(job));
    while (free < size) await Promise.race(running);
    free -= size;
    const ended = run(job).finally(() => {
      free += size;
      running.delete(ended);
    });
    running.add(ended);
  }
}
