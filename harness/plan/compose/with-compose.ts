import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect } from 'node:net';
import { UsageError } from '../../errors.ts';
import { linkIn } from '../../fault.ts';
import {
  hasOwnAddress,
  nodesOf,
  readModel,
  type Model,
  type ComposeService,
} from '../../provision/docker/compose/model.ts';
import { requireSeparable } from '../../provision/docker/compose/private-copy.ts';
import type { Project } from '../../provision/docker/compose/project.ts';
import type { Node } from '../../runtime.ts';
import type { Account } from '../../settings.ts';
import { commandPath } from '../../support/command-path.ts';
import { command, docs } from '../../support/hints.ts';
import { parseAddress } from '../../support/sockets.ts';
import type { ComposeFile, IncludedClient, System, SystemContext, SystemOption } from '../../system.ts';
import { parseNemesis } from '../parse.ts';
import { COMMANDS } from '../../workload.ts';
import { parseInteger } from '../plugin-options.ts';
import { loadClient, namesOf } from '../plugins.ts';
import { parseClient } from '../select-client.ts';
import type { TestOptions } from '../test-options.ts';
import { settingsOf, withAccountCheck } from './account.ts';
import { databasesIn } from './databases.ts';
import {
  applicationIn,
  entryPoints,
  isJob,
  isOnlyPublished,
  listensAt,
  ownPort,
  shareProtocol,
  requireServices,
  serversOf,
  usualClients,
  usualNodes,
} from './select-services.ts';
import { nodesUnderTest, servicesWithTemplates } from './templates.ts';
import { newVersionOf } from './upgraded-services.ts';
import { readWithVariables } from './variables.ts';

/**
 * Connections to a node go through Labrys' agent, which accepts them immediately. If the node then refuses the
 * connection, the agent resets it within this time.
 */
const REFUSAL_MS = 200;

const ACCOUNT = ['user', 'password', 'database'] as const;
/**
 * The options that every compose file supports. Any other option is treated as a variable of the file, unless the
 * system defines it.
 */
const OPTIONS = ['nodes', 'clients', 'profiles', 'secrets', 'readySeconds', ...ACCOUNT];

/** A system whose compose file has been read. */
export interface ComposeTest {
  readonly system: System;
  readonly project: Project;
  readonly account?: Account;
  /**
   * The `--option` values that are needed to reproduce the test. They specify the current values of the file's
   * variables, and which variables are secrets.
   */
  readonly variables: Readonly<Record<string, string>>;
  /** The value of `--client`, if it refers to a program rather than a built-in client. */
  readonly client?: string;
}

/**
 * Reads a system's compose file with Docker Compose, chooses the nodes, and adds the built-in client given by
 * `--client`. Throws a {@link UsageError} if the file or an option is invalid.
 */
export async function withCompose(
  defined: System,
  compose: ComposeFile,
  given: TestOptions,
): Promise<ComposeTest> {
  const { file } = compose;
  if (given.runtime !== 'docker')
    throw new UsageError(`the services of ${file} need a Docker engine`, { hint: 'Use --runtime docker.' });
  const option = (name: string): string | undefined => String(given.options?.[name] ?? '') || undefined;
  const list = (name: string) =>
    option(name)
      ?.split(',')
      .map((word) => word.trim());
  const profiles = list('profiles') ?? compose.profiles;
  const included = await includedClient(given.client);
  const isVariable = ([name]: readonly [string, unknown]): boolean =>
    !OPTIONS.includes(name) && !Object.hasOwn((included ?? defined).options ?? {}, name);
  const { model, values, secrets } = await readWithVariables({
    file,
    profiles,
    given: Object.fromEntries(Object.entries(given.options ?? {}).filter(isVariable)),
    declared: list('secrets') ?? [],
    read: (variables) => readModel(file, profiles, variables),
  });
  const variables = Object.fromEntries(Object.entries(values).filter(isVariable));
  const readySeconds = option('readySeconds')
    ? parseInteger('--option readySeconds', option('readySeconds') ?? '', 1, 86_400)
    : defined.readySeconds;
  requireSeparable(model);
  const [givenNodes, givenClients] = [list('nodes') ?? compose.nodes, list('clients') ?? compose.clients];
  requireServices(model, file, [...(givenNodes ?? []), ...(givenClients ?? [])]);
  const { system, servers, withCommands = [] } = await withTemplates(defined, model, given);
  const [portName = '', port] = Object.entries((included ?? system).ports).at(0) ?? [];
  // The actions, invariants and commands of an application choose for themselves which services to talk to.
  const isApplication = given.client === undefined && system.clients.some(({ start }) => start !== undefined);
  const candidates = givenNodes ?? servers;
  const clients =
    givenClients ??
    (isApplication && port === undefined
      ? entryPoints(model, candidates)
      : usualClients(model, candidates, port, included && parseClient(given.client)?.name));
  if (given.client === undefined && system.clients.length === 0) throw await noClient(file, model);
  // Catch the mistake of passing a host port to `--client` instead of the container's port. Otherwise, Labrys would
  // assume that the services without a declared port are the servers, and would wait for them.
  const isMistaken = !givenClients && isOnlyPublished(model, parseClient(given.client)?.port);
  if (clients.length === 0 || isMistaken) throw noServer(file, model, port);
  if (givenClients === undefined && port === undefined && !isApplication && !shareProtocol(model, clients))
    throw new UsageError(`cannot tell from ${file} which services the client should connect to`, {
      hint: `Name them, as in --option clients=${clients[0]}. These services have a port: ${portsIn(model).join(', ')}.`,
    });
  const variants = parseNemesis(given.nemesis ?? 'none').map(({ variant = '' }) => variant);
  const isService = (name: string): boolean => Object.hasOwn(model.services, name);
  const targets = variants.flatMap((variant) => (variant.startsWith('@') ? [variant.slice(1)] : []));
  const named = [...targets, ...Object.keys(given.upgrade ?? {})].filter(isService);
  const linked = variants
    .flatMap((variant) => linkIn(variant) ?? [])
    .flatMap(({ from, to }) => [from, to])
    .filter(isService);
  requireServices(model, file, [...named, ...linked]);
  // Without a built-in client, treat all servers as nodes. The compose file may not show which servers an application
  // depends on, because their names may appear only in the application's code.
  const usual = included ? usualNodes(model, clients) : servers;
  // The order matters, because clients look for a primary in this order.
  const services = [...new Set([...clients, ...(givenNodes ?? usual), ...named])];
  const nodes = services.flatMap((service) => nodesOf(model, service));
  if (given.nodes !== undefined && given.nodes !== nodes.length)
    throw new UsageError(
      `--nodes ${given.nodes}: ${file} determines the nodes, which are ${nodes.join(', ')}`,
      {
        hint: 'Omit --nodes. To select services, use --option nodes=a,b.',
      },
    );

  const declared = (name: string): readonly number[] => listensAt(model.services[name] as ComposeService);
  const serviceOf = ({ name }: Pick<Node, 'name'>): string =>
    services.find((one) => nodesOf(model, one).includes(name)) as string;
  const numbered = Object.fromEntries(clients.flatMap(declared).map((number) => [String(number), number]));
  const own: System = included
    ? withAccountCheck({ ...system, ...included })
    : port !== undefined
      ? system
      : {
          ...system,
          ports: numbered,
          async ready(node, context) {
            await listens(node, declared(serviceOf(node)), context);
            await system.ready(node, context);
          },
        };
  const bystanders = [...new Set([...(isApplication ? servers : []), ...linked])].filter(
    (name) => !services.includes(name),
  );
  const databases = own.databases ?? (isApplication ? databasesIn(model) : []);
  const [first = ''] = clients;
  const account = included?.account?.(settingsOf(model, model.services[first] as ComposeService));
  return {
    system: {
      ...onlyAt(own, new Set(clients.flatMap((service) => nodesOf(model, service))), (node) =>
        isApplication ? healthCheckOf(model.services[serviceOf(node)]) : undefined,
      ),
      size: nodes.length,
      readySeconds,
      databases: databases.length > 0 ? databases : undefined,
      nodeNames: () => nodes,
      roles: own.roles ?? { names: Object.keys(model.services), of: async (node) => serviceOf(node) },
      options: {
        ...own.options,
        nodes: listOption('the services to inject faults into', services),
        clients: listOption('the services that clients connect to', clients),
        profiles: listOption('additional profiles whose services should be started', profiles ?? []),
        secrets: listOption(
          'the environment variables that must be set, but whose values are not recorded',
          secrets,
        ),
        readySeconds: { about: 'how long a service may take to become ready, in seconds', default: '' },
        ...Object.fromEntries(
          Object.entries(variables).map(([name, value]) => [
            name,
            { about: 'a variable that the compose file uses', default: value },
          ]),
        ),
        // Do not use the real credentials as defaults, because options are recorded with the run.
        ...(account &&
          Object.fromEntries(
            ACCOUNT.map((name) => [name, { about: `default: from the settings of ${first}`, default: '' }]),
          )),
      },
    },
    project: {
      file,
      model,
      nodes: services,
      bystanders,
      callers: withCommands.filter(
        (name) =>
          ![...services, ...bystanders].includes(name) &&
          hasOwnAddress(model.services[name] as ComposeService),
      ),
      readySeconds,
      portsOf: (name) =>
        port === undefined ? {} : { [portName]: ownPort(model, serviceOf({ name }), clients, port) },
      // A container with test commands keeps running, even if it looks like a one-off job.
      jobs: Object.keys(model.services).filter(
        (name) => ![...services, ...withCommands].includes(name) && isJob(model, name),
      ),
      upgrade:
        given.upgrade &&
        (await newVersionOf(given.upgrade, {
          model,
          nodes: services,
          clients,
          read: (changed) => readModel(file, profiles, { ...variables, ...changed }),
        })),
    },
    account: account && Object.fromEntries(ACCOUNT.map((name) => [name, option(name) ?? account[name]])),
    variables: { ...variables, ...(secrets.length > 0 && { secrets: secrets.join(',') }) },
    client: included ? undefined : given.client,
  };
}

/**
 * Uses the commands in Antithesis test templates as the system's workload, if the system has no clients and its
 * containers appear to contain such templates. In the result, `servers` lists the services that could be nodes.
 */
async function withTemplates(system: System, model: Model, { client, commands, workload }: TestOptions) {
  const isWanted = workload === COMMANDS;
  if (client === undefined && commands === undefined && (isWanted || system.clients.length === 0)) {
    const found = await servicesWithTemplates(model);
    if (isWanted || found.length > 0) {
      const adapter = await import('../../adapters/commands/system.ts');
      return {
        system: adapter.withCommands(system),
        servers: nodesUnderTest(model, found),
        withCommands: found,
      };
    }
  }
  return { system, servers: serversOf(model) };
}

const listOption = (about: string, names: readonly string[]): SystemOption => ({
  about,
  default: names.join(','),
});

/**
 * Returns the built-in client for a value such as `redis` or `redis:6380`, or undefined if the value refers to a
 * program.
 */
async function includedClient(word = ''): Promise<IncludedClient | undefined> {
  const { name, port: number } = parseClient(word) ?? {};
  if (name === undefined) return undefined;
  if (!namesOf('client').includes(name) && (existsSync(word) || commandPath(word))) return undefined;
  const client = await loadClient(name);
  if (number === undefined) return client;
  if (!/^[1-9]\d*$/.test(number) || Number(number) > 65_535)
    throw new UsageError(`--client ${word}: the port should be a number from 1 to 65535`, {
      hint: 'Give the port inside the containers, not the published one.',
    });
  return { ...client, ports: { [Object.keys(client.ports)[0] as string]: Number(number) } };
}

/**
 * Maps the standard port of each built-in client to the client's name. S3 is omitted, because many other programs use
 * its port.
 */
async function usualPorts(): Promise<ReadonlyMap<number, string>> {
  const ports = new Map<number, string>();
  for (const name of namesOf('client').filter((one) => one !== 's3'))
    for (const port of Object.values((await loadClient(name)).ports)) ports.set(port, name);
  return ports;
}

/**
 * Guesses a suitable built-in client from the services' ports. For example, it returns `redis` if a service listens on 6379.
 * Returns undefined if no service uses a client's standard port.
 */
async function likelyClient({ services }: Model): Promise<string | undefined> {
  const known = await usualPorts();
  return Object.values(services)
    .flatMap(listensAt)
    .flatMap((port) => known.get(port) ?? [])[0];
}

/**
 * Guesses the nodes, port and client that `labrys init` suggests for a compose file. Throws a {@link UsageError} if
 * Compose cannot read the file.
 */
export async function guessRoles(file: string) {
  const model = await readModel(file);
  const nodes = serversOf(model);
  const services = nodes.map((name) => model.services[name] as ComposeService);
  // Prefer published ports. Avoid the standard ports of known databases, because a database can be tested without a
  // system file.
  const ports = [...services.filter((one) => one.ports), ...services].flatMap(listensAt);
  const known = await usualPorts();
  const port = ports.find((one) => !known.has(one)) ?? ports[0];
  const clients = usualClients(model, nodes, port);
  const application = applicationIn(model, [...known.keys()]);
  return { client: await likelyClient(model), port, clients, nodes, application };
}

const noClient = async (file: string, model: Model): Promise<UsageError> =>
  new UsageError(`${file} does not say how to talk to its services: --client is missing`, {
    hint: `Name a built-in client and its port, as in --client ${(await likelyClient(model)) ?? 'redis:6379'} (${namesOf('client').join(', ')}), or a program of your own, as in --client ./client.py. For a directory of scripts, use --commands DIR. For test templates in the containers, use -w commands. To write a client in TypeScript, start with \`${command('init', file)}\`. See ${docs('how-to/compose.md')}.`,
  });

const portsIn = ({ services }: Model): readonly string[] =>
  Object.entries(services).flatMap(([name, service]) => listensAt(service).map((one) => `${name}:${one}`));

function noServer(file: string, model: Model, port: number | undefined): UsageError {
  const known = portsIn(model);
  return new UsageError(`no node of ${file} has ${port === undefined ? 'a port' : `the port ${port}`}`, {
    hint: `Give the port inside the containers, not the published one${known.length > 0 ? ` (${known.join(', ')})` : ''}, or name the services: --option clients=a,b`,
  });
}

/**
 * Returns the command of a service's health check. Labrys runs it itself after a restart, because the engine may do so
 * only twice a minute.
 */
function healthCheckOf(service: ComposeService | undefined): readonly string[] | undefined {
  const { test: [kind, ...words] = [], disable = false } = service?.healthcheck ?? {};
  if (disable) return undefined;
  return kind === 'CMD' ? words : kind === 'CMD-SHELL' ? ['/bin/sh', '-c', ...words] : undefined;
}

/**
 * Wraps a system so that its clients, its setup and its status queries reach only these nodes. Any other node counts as
 * ready once it is running and the command that `checkOf` returns for it, if any, succeeds.
 */
function onlyAt(
  system: System,
  names: ReadonlySet<string>,
  checkOf: (node: Node) => readonly string[] | undefined,
): System {
  const serves = ({ name }: Pick<Node, 'name'>): boolean => names.has(name);
  return {
    ...system,
    serves,
    async ready(node, context) {
      if (serves(node)) return await system.ready(node, context);
      if ((await node.state()) !== 'running') throw new Error('it is not running');
      const check = checkOf(node);
      if (check) await node.exec?.(check, context.signal);
    },
    setup: async (nodes, context, workload) => system.setup?.(nodes.filter(serves), context, workload),
    leaders:
      system.leaders &&
      (async (nodes, context) => (await system.leaders?.(nodes.filter(serves), context)) ?? []),
  };
}

/** Resolves if the node accepts connections on at least one of these ports, or if the list of ports is empty. */
async function listens(node: Node, ports: readonly number[], { time, signal }: SystemContext): Promise<void> {
  const attempts = ports.map(async (port) => {
    const socket = connect({ ...parseAddress(node.address(String(port))), signal }).on('error', () => {});
    try {
      await once(socket, 'connect');
      await time.sleep(REFUSAL_MS, signal);
      if (socket.errored) throw socket.errored;
    } finally {
      socket.destroy();
    }
  });
  if (attempts.length > 0)
    await Promise.any(attempts).catch(({ errors }: AggregateError) => Promise.reject(errors[0] as Error));
}
