import type { Node, Service } from '../runtime.ts';

/** The nodes of a system as services. `ports` are those of the system, and a service accepts both their names and their numbers. */
export function servicesOfNodes(
  nodes: readonly Node[],
  ports: Readonly<Record<string, number>>,
): readonly Service[] {
  const names = Object.keys(ports);
  return nodes.map((node) => ({
    name: node.name,
    ports: names,
    address: (port) => node.address(names.find((name) => ports[name] === Number(port)) ?? port),
    exec: node.exec?.bind(node),
  }));
}
