/** Which services are nodes, and to which of them clients connect. The user can name both; these are the defaults. */
import { UsageError } from '../../errors.ts';
import {
  hasOwnAddress,
  nodesOf,
  portsOf,
  type Model,
  type Service,
} from '../../provision/docker/compose/model.ts';
import { didYouMean } from '../../support/did-you-mean.ts';
import { availableNames } from '../plugin-options.ts';

/** The services that could be nodes: all with an address of their own, but for jobs. */
export function serversOf(model: Model): readonly string[] {
  const services = Object.keys(model.services).filter(
    (name) => hasOwnAddress(model.services[name] as Service) && nodesOf(model, name).length > 0,
  );
  const lasting = services.filter((name) => !isJob(model, name));
  return lasting.length > 0 ? lasting : services;
}

/**
 * The services to which clients connect, and all that those need: by `depends_on`, by a host name in their settings, or by having the
 * same image. So a dashboard is no node.
 */
export function usualNodes(model: Model, clients: readonly string[]): readonly string[] {
  const needs = (name: string, other: string): boolean => {
    const [service, needed] = [model.services[name], model.services[other]] as [Service, Service];
    const { environment = {}, command, entrypoint, depends_on = {} } = service;
    const words = JSON.stringify([Object.values(environment), command, entrypoint]).split(/[^\w.-]+/);
    const isNamed = [other, needed.container_name, needed['hostname']].some((host) =>
      words.includes(host as string),
    );
    return other in depends_on || isNamed || imageOf(service) === imageOf(needed);
  };
  const [servers, nodes] = [serversOf(model), new Set(clients)];
  for (const name of nodes) for (const other of servers) if (needs(name, other)) nodes.add(other);
  return [...nodes];
}

const imageOf = ({ image, build }: Service): string => image ?? JSON.stringify(build);

/** Whether a service looks like one that ends by itself, as a migration does. */
export function isJob({ services }: Model, name: string): boolean {
  const service = services[name] as Service;
  const conditions = Object.values(services).flatMap(({ depends_on }) => depends_on?.[name]?.condition ?? []);
  if (conditions.includes('service_completed_successfully')) return true;
  const restarts = ['always', 'unless-stopped'].includes(service['restart'] as string);
  if (portsOf(service).length > 0 || restarts) return false;
  if (/(^|[-_])(init|setup|migrat|seed|creat|bootstrap)/i.test(name)) return true;
  if (service.healthcheck !== undefined) return false;
  // It uses an image for something else than its server.
  const needed = Object.keys(service.depends_on ?? {}).map((other) => services[other]);
  return (
    conditions.length === 0 &&
    !!service.entrypoint &&
    needed.length > 0 &&
    !needed.some((other) => other?.entrypoint)
  );
}

/**
 * The nodes that publish or expose the port, or any port if none is given. Their replicas often do not: those are the nodes with the
 * same image and no port. Without any such node, all that have no other port.
 */
export function usualClients(
  { services }: Model,
  nodes: readonly string[],
  port?: number,
): readonly string[] {
  const portsAt = (name: string): readonly number[] => portsOf(services[name] as Service);
  const imageAt = (name: string): string => imageOf(services[name] as Service);
  const serving = nodes.filter((name) => portsAt(name).some((one) => one === (port ?? one)));
  const isReplica = (name: string): boolean =>
    portsAt(name).length === 0 &&
    !/sentinel|arbiter/i.test(name) &&
    (serving.length === 0 || serving.map(imageAt).includes(imageAt(name)));
  return nodes.filter((name) => serving.includes(name) || isReplica(name));
}

/** Throws a {@link UsageError} unless each name is that of a service which can be a node. */
export function requireServices({ services }: Model, file: string, names: readonly string[]): void {
  const all = Object.keys(services);
  for (const name of names) {
    if (!all.includes(name))
      throw new UsageError(`${file} starts no service called ${JSON.stringify(name)}`, {
        hint: `${didYouMean(name, all)}${availableNames(all)} If it has a profile, add --option profiles=NAME.`,
      });
    const service = services[name] as Service;
    if (!hasOwnAddress(service))
      throw new UsageError(
        `${name} cannot be a node: with \`network_mode: ${service.network_mode}\` it has no address of its own`,
        {
          hint: 'Leave it out. It is started all the same.',
        },
      );
  }
}
