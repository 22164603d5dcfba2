/**
 * A workload uses few of a product's features. Several systems therefore also send random commands from the product's manual
 * to scratch data, and compare the results with a model or among the replicas. The option `random-commands` enables that.
 */
import { type Node, type Settings, type SystemOption, Violation } from 'labrys';

/** The error for a wrong result. It has a kind of its own, so that it does not hide damage to the workload's data. */
export const wrongResult = (message: string): Violation =>
  new Violation(message, { kind: 'wrong result of random commands' });

export const sendsRandomCommands = ({ options }: Settings): boolean =>
  (options['random-commands'] ?? 'none') !== 'none';

/** Holds a value for each cluster, such as the model of its scratch data. Any node of the cluster serves as the key. */
export class PerCluster<T> extends WeakMap<Node, T> {
  setFor(nodes: readonly Node[], value: T): T {
    for (const node of nodes) this.set(node, value);
    return value;
  }
}

/**
 * Returns the option for a SQL system or MongoDB. A swarm enables it unless the user asks for `list-append`. Such a swarm searches for
 * anomalies of transactions and ends at its first violation, and in old versions the random commands would fail first.
 */
export const randomCommandsOptionFor = (about: string): SystemOption => ({
  about: `on: ${about}`,
  default: 'none',
  choices: ['none', 'on'],
  variations: (_, workload) => (workload === 'list-append' ? [] : ['on']),
});
