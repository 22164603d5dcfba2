import type { Node } from '../../harness/runtime.ts';

/**
 * The spare resources that a healthy process must have. These amounts are more than a test node needs, but below the
 * normal limits of any machine.
 */
const MIN_HEADROOM = { files: 100, memory: 1e9 } as const;

/** Lists the processes whose resource limits leave them with less than {@link MIN_HEADROOM}. */
export async function resourceStarved(nodes: readonly Node[]): Promise<string[]> {
  const found = nodes.flatMap((node) =>
    (['files', 'memory'] as const).map(async (what) => {
      const limited = ((await node.limits?.read(what)) ?? []).filter(
        ({ limit, used }) => limit - used < MIN_HEADROOM[what],
      );
      return limited.map(({ process }) => `${node.name}: ${process} has too low a limit for ${what}`);
    }),
  );
  return (await Promise.all(found)).flat();
}
