import type { Node } from '../../harness/runtime.ts';

/**
 * How many times each disk operation is probed. One probe is not enough, for two reasons. Some faults cause only
 * occasional errors. Also, a single slow operation may be due to a busy machine, whereas a slow disk delays every
 * operation.
 */
const ATTEMPTS = 10;

/** Lists the nodes whose disks have failing operations, slow operations or damaged files. */
export async function faultyDisks(nodes: readonly Node[]): Promise<string[]> {
  const probes = nodes.flatMap(({ name, disk }) =>
    (['read', 'write', 'allocate', 'sync'] as const).map(async (operation) => {
      let fastestMs = disk === undefined ? 0 : Infinity;
      for (let i = 0; i < ATTEMPTS; i++) {
        const { ms = 0, error } = (await disk?.probe(operation)) ?? {};
        if (error !== undefined) return [`${name} has failing operations: ${operation} ends with ${error}`];
        fastestMs = Math.min(fastestMs, ms);
      }
      return fastestMs > 15 ? [`${name} has slow operations: ${operation}`] : [];
    }),
  );
  const files = nodes.map(async ({ name, disk }) =>
    ((await disk?.damaged()) ?? []).map(({ path }) => `${name} has a damaged file ${path}`),
  );
  return (await Promise.all([...probes, ...files])).flat();
}
