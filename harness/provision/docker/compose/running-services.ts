import { EnvironmentError } from '../../../errors.ts';
import type { Service } from '../../../runtime.ts';
import { quoted } from '../../../support/shell-words.ts';
import { outputOf } from '../../machine.ts';
import { startProcess } from '../engine/process.ts';
import { nodesOf, portsOf } from './model.ts';
import { containersOf, findEngine, type Project } from './project.ts';

/**
 * Returns the services of a project that the user has started with `docker compose up`. A port is reached where it is
 * published, or else at the container's own address. Throws an {@link EnvironmentError} if a node is not running.
 */
export async function runningServices(
  { file, model, nodes }: Pick<Project, 'file' | 'model' | 'nodes'>,
  namedPorts: Readonly<Record<string, number>>,
): Promise<readonly Service[]> {
  const { docker, url } = await findEngine();
  const running = [...(await containersOf(docker, model.name))].filter(
    ([, { State }]) => State === 'running',
  );
  const missing = nodes.filter((node) => !running.some(([name]) => nodesOf(model, node).includes(name)));
  if (missing.length > 0)
    throw new EnvironmentError(`the Compose project ${model.name} is not running ${missing.join(', ')}`, {
      hint: `Start it with \`docker compose -f ${quoted(file)} up --detach --wait\`. If it has another name, set COMPOSE_PROJECT_NAME.`,
    });
  const isLocal = !/^(tcp|https?|ssh):/.test(url);
  return running.map(([name, { Id, Ports, NetworkSettings }]): Service => {
    const replicaOf = Object.hasOwn(model.services, name) ? undefined : name.replace(/-\d+$/, '');
    const tcp = (Ports ?? []).filter(({ Type }) => Type === 'tcp');
    const ports = [...portsOf(model.services[replicaOf ?? name] ?? {}), ...tcp.map((one) => one.PrivatePort)];
    const host = Object.values(NetworkSettings.Networks).find(({ IPAddress }) => IPAddress)?.IPAddress;
    return {
      name,
      replicaOf,
      ports: [...new Set(ports)].map(String),
      address(port) {
        const number = namedPorts[port] ?? Number(port);
        const published = tcp.find(
          (one) => one.PrivatePort === number && one.PublicPort && !one.IP?.includes(':'),
        );
        if (isLocal && published)
          return `${['', '0.0.0.0'].includes(published.IP ?? '') ? '127.0.0.1' : published.IP}:${published.PublicPort}`;
        if (host === undefined || !Number.isInteger(number))
          throw new RangeError(`the port ${port} of ${name} cannot be reached, so add it to its \`ports\``);
        return `${host}:${number}`;
      },
      exec: (command, signal) =>
        outputOf(
          { name, lastLines: () => [] },
          (words) => startProcess(docker, docker.getContainer(Id), words, { hasInput: false }),
          command,
          signal,
        ),
    };
  });
}
