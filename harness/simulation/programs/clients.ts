/**
 * The program that runs the clients on their own simulated machine. The driver calls it through `remote-system.ts`. The
 * program loads the file that defines the system. As a result, the clients, `ready` and all other code that talks to
 * the nodes use the simulated network and clock, no matter which libraries they use.
 */
import type { Call, CallDetails, ClientBinding, Session, StartedWorkload } from '../../client.ts';
import { formChooser } from '../../support/choose-form.ts';
import { HttpRequests } from '../../drive/load/http-requests.ts';
import { servicesOfNodes } from '../../support/node-services.ts';
import { resolveOwnPackages } from '../../support/resolve-packages.ts';
import type { Node } from '../../runtime.ts';
import type { System } from '../../system.ts';
import { realTime } from '../../support/time-real.ts';
import type { Channel } from './protocol.ts';
import type { Argument, ClientsSetup, FromClients, ToClients } from './remote-system.ts';
import { pack, packError, unpack, unpackError } from './values.ts';

type Methods = Record<string | symbol, ((call?: Call) => unknown) | undefined>;

const channel = Reflect.get(process, Symbol.for('labrys.simulation')) as Channel;
const send = (...message: FromClients): void => channel.send(message);
const { systemUrl, checkersUrl, members, ports, settings } = JSON.parse(
  process.argv[2] as string,
) as ClientsSetup;
const { now, after, sleep } = realTime();
const time = { now, after, sleep };

const clients = new Map<number, Methods>();
/**
 * The driver's calls to this program that are still in progress. Each call ID maps to an abort controller, which is
 * created only if the call requests an abort signal.
 */
const calls = new Map<number, AbortController | undefined>();
/**
 * The session tokens that clients have stored, such as an offset in a log. Each token is keyed by the number of the
 * session that created it. `isSet` records whether the driver currently believes that a token exists. Only the client
 * call with the ID `call` may change the token.
 */
const tokens = new Map<number, { token?: unknown; isSet?: boolean; call?: number }>();
const nodeRequests = new Map<number, PromiseWithResolvers<unknown>>();
let lastNodeRequest = 0;
/**
 * The state of the workload, as returned by the `start` function of the system's client binding. It is undefined if the
 * binding has no such function.
 */
let started: StartedWorkload | undefined;

const nodes = members.map((fields): Node => {
  const { name, host } = fields;
  const address = (port: string): string => {
    if (ports[port] === undefined) throw new RangeError(`the system has no port called ${port}`);
    return `${host}:${ports[port]}`;
  };
  const remote =
    (method: 'start' | 'kill' | 'stop' | 'pause' | 'resume' | 'state' | 'write' | 'wipe') =>
    (...args: unknown[]): Promise<never> => {
      const request = Promise.withResolvers<unknown>();
      nodeRequests.set(++lastNodeRequest, request);
      send('node', lastNodeRequest, name, method, args);
      return request.promise as Promise<never>;
    };
  return {
    name,
    address,
    member: { ...fields, address },
    start: remote('start'),
    kill: remote('kill'),
    stop: remote('stop'),
    pause: remote('pause'),
    resume: remote('resume'),
    state: remote('state'),
    write: remote('write'),
    wipe: remote('wipe'),
    lastLines: () => channel.refuse('nodeAccess', 'node.lastLines'),
    exec: () => channel.refuse('nodeAccess', 'node.exec'),
  };
});
const nodeNamed = (name: string): Node => nodes.find((node) => node.name === name) as Node;

function signalOf(id: number): AbortSignal {
  const controller = calls.get(id) ?? new AbortController();
  if (calls.has(id)) calls.set(id, controller);
  return controller.signal;
}

function argumentOf(argument: Argument, id: number): unknown {
  if ('node' in argument) return nodeNamed(argument.node);
  if ('nodes' in argument) return argument.nodes.map(nodeNamed);
  if ('value' in argument) return argument.value;
  const more = Object.entries(argument.context).map(([name, part]) => [name, argumentOf(part, id)]);
  return { ...Object.fromEntries(more), settings, time, signal: signalOf(id) };
}

/** Opens a client and returns the names of its methods. */
async function open(
  binding: Pick<ClientBinding, 'open'>,
  client: number,
  own: string,
  order: readonly string[],
  process: number,
): Promise<string[]> {
  // Wraps a node so that the driver is notified when a client accesses the node. Every node except the client's own is
  // wrapped. The driver needs to know which nodes a client has accessed, because the client's responses may come from
  // any of them.
  const observed = (name: string): Node =>
    new Proxy(nodeNamed(name), {
      get(node, property) {
        if (property !== 'name') send('uses', client, name);
        return Reflect.get(node, property) as unknown;
      },
    });
  const all = order.map((name) => (name === own ? nodeNamed(name) : observed(name)));
  const methods = (await binding.open({
    node: nodeNamed(own),
    nodes: all,
    process,
    settings,
    time,
  })) as Methods;
  clients.set(client, methods);
  const names = new Set<string>();
  for (
    let object: object | null = methods;
    object && object !== Object.prototype;
    object = Reflect.getPrototypeOf(object)
  )
    for (const name of Object.getOwnPropertyNames(object))
      if (name !== 'constructor' && typeof methods[name] === 'function') names.add(name);
  return [...names];
}

/**
 * Returns the object through which the client call `id` reads and sets its session's token. From now on, only this call
 * can set the token. Earlier calls of the session may still be running, but the driver has abandoned them.
 */
function sessionOf(session: number, tokenOrigin: number, id: number): Session {
  const state = tokens.get(tokenOrigin) ?? {};
  tokens.set(tokenOrigin, state);
  state.call = id;
  const tellDriver = (): void => {
    const isSet = state.token !== undefined;
    if (isSet !== state.isSet && state.call === id) send('token', id, (state.isSet = isSet));
  };
  return {
    id: session,
    get token() {
      tellDriver();
      return state.token;
    },
    set token(token) {
      if (state.call === id) state.token = token;
      tellDriver();
    },
  };
}

async function invoke(
  id: number,
  client: number,
  f: string,
  call: Omit<Call, 'signal' | 'answeredBy'>,
): Promise<unknown> {
  const requests = new HttpRequests();
  const whole = {
    key: call.key,
    value: call.value,
    process: call.process,
    session: call.session,
    form: call.form,
    answeredBy: (node: unknown) => send('answeredBy', id, String(node)),
    noteDetails: (details: CallDetails) => send('details', id, details),
    get signal() {
      return signalOf(id);
    },
  };
  try {
    return await requests.during(() => clients.get(client)?.[f]?.(whole));
  } catch (error) {
    if (!requests.areAllUnsent) throw error;
    // No request was sent, so the operation definitely did not take effect.
    throw unpackError({ ...packError(error), name: 'NotApplied', unexpected: true });
  }
}

async function perform(
  system: System,
  request: Exclude<ToClients, { 0: 'abort' | 'node' }>,
): Promise<unknown> {
  switch (request[0]) {
    case 'call': {
      const [, id, path, args] = request;
      const owner = path
        .slice(0, -1)
        .reduce<object>((object, name) => Reflect.get(object, name) as object, system);
      return Reflect.apply(
        Reflect.get(owner, path.at(-1) as string) as () => unknown,
        owner,
        args.map((arg) => argumentOf(arg, id)),
      );
    }
    case 'start': {
      const [, id, binding, seed] = request;
      const run = { services: servicesOfNodes(nodes, ports), time, seed, signal: signalOf(id) };
      started = await system.clients[binding]?.start?.(run);
      return started?.properties;
    }
    case 'open': {
      const [, id, binding, ...connection] = request;
      return open(started ?? (system.clients[binding] as ClientBinding), id, ...connection);
    }
    case 'invoke': {
      const [, id, client, f, key, process, session, tokenOrigin, formSeed, ...value] = request;
      return invoke(id, client, f, {
        key: key ?? (undefined as never),
        process,
        session: sessionOf(session, tokenOrigin, id),
        value: unpack(value),
        form: formChooser(settings.forms, formSeed, (name) => send('form', id, name)),
      });
    }
    case 'close': {
      const client = clients.get(request[2]);
      clients.delete(request[2]);
      return void (await client?.[Symbol.asyncDispose]?.());
    }
  }
}

resolveOwnPackages(checkersUrl);
// Keep the checkers' modules loaded when this thread is reused for another run. Every workload imports the checkers,
// which consist of hundreds of modules when Labrys runs from source.
channel.keepModules(new URL('.', import.meta.resolve('knossos-js')).href);
const { default: system } = (await import(systemUrl)) as { readonly default: System };

channel.listen((message: ToClients) => {
  const id = message[1];
  if (message[0] === 'abort') {
    signalOf(id);
    for (const state of tokens.values()) if (state.call === id) state.call = undefined;
    return calls.get(id)?.abort(new Error(message[2]));
  }
  if (message[0] === 'node') {
    const request = nodeRequests.get(id);
    nodeRequests.delete(id);
    return message[2] ? request?.reject(unpackError(message[2])) : request?.resolve(message[3]);
  }
  calls.set(id, undefined);
  void perform(system, message)
    .then(
      (value) => send('returned', id, ...pack(value)),
      (error: unknown) => send('threw', id, packError(error)),
    )
    .finally(() => calls.delete(id));
});
