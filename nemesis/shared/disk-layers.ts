import type { DiskFault, DiskOperation, Node, NodeDisk } from '../../harness/runtime.ts';

/** The active faults of each node's disk, oldest first. */
const active = new WeakMap<Node, Set<{ readonly operation: DiskOperation; readonly fault: DiskFault }>>();

/** A fault on the disks of some nodes. See {@link layeredDiskFault}. */
export interface DiskLayer {
  readonly add: (node: Node) => Promise<void>;
  /** Does no harm if the fault was never added, or has already been removed. */
  readonly remove: (node: Node) => Promise<void>;
}

/**
 * Returns a fault that can overlap with others. A disk has a single setting for each operation, so one fault would
 * otherwise replace another, and healing either would end both. Here a delay and an error both apply, the newer of two
 * errors or delays wins, and the older one returns when the newer one is removed.
 */
export function layeredDiskFault(operation: DiskOperation, fault: DiskFault): DiskLayer {
  const layer = { operation, fault };
  const apply = (node: Node): Promise<void> => {
    const faults = faultsOf(node, operation);
    const { delayMs } = faults.findLast((one) => one.delayMs !== undefined) ?? {};
    return diskOf(node).setFault(operation, {
      ...faults.findLast(({ error }) => error !== undefined),
      ...(delayMs !== undefined && { delayMs }),
    });
  };
  return {
    add: (node) => (active.set(node, new Set(active.get(node)).add(layer)), apply(node)),
    remove: (node) => (active.get(node)?.delete(layer), apply(node)),
  };
}

/** Returns the active faults of one operation on a node's disk, oldest first. */
export const faultsOf = (node: Node, operation: DiskOperation): readonly DiskFault[] =>
  [...(active.get(node) ?? [])].filter((one) => one.operation === operation).map(({ fault }) => fault);

export function diskOf(node: Node): NodeDisk {
  if (node.disk === undefined) throw new Error('the node has an ordinary disk');
  return node.disk;
}
