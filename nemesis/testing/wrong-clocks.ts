import type { ClockReading, Node } from '../../harness/runtime.ts';
import type { Time } from '../../harness/time.ts';

/**
 * Lists the nodes whose clocks are wrong.
 *
 * @param lenient Whether to accept a monotonic clock that is ahead but runs at the correct rate. A monotonic clock
 * cannot be set back, so this is its normal state after healing.
 */
export async function wrongClocks(
  nodes: readonly Node[],
  time: Time,
  { lenient = true }: { readonly lenient?: boolean } = {},
): Promise<string[]> {
  const read = (): Promise<readonly (readonly ClockReading[])[]> =>
    Promise.all(nodes.map(async ({ clock }) => (await clock?.read()) ?? []));
  const first = await read();
  if (first.flat().length === 0) return [];
  // 20 ms is long enough to distinguish drift from measurement error. We may miss a strobing clock, which is why
  // callers check repeatedly.
  await time.sleep(20);
  const second = await read();
  return nodes.flatMap(({ name }, i) =>
    (second[i] ?? []).flatMap((current) => {
      const previous = first[i]?.find(({ process }) => process === current.process);
      if (previous === undefined) return [];
      const wallWrong = [previous, current].some(({ wall }) => Math.abs(wall.offsetMs) > 0.5);
      const drifts = Math.abs(current.monotonic.offsetMs - previous.monotonic.offsetMs) > 0.2;
      const offsetMs = current.monotonic.offsetMs;
      const monotonicWrong = lenient ? offsetMs < -0.5 : Math.abs(offsetMs) > 0.5;
      return wallWrong || drifts || monotonicWrong ? [`${name} has a wrong clock`] : [];
    }),
  );
}
