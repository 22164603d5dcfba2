/**
 * A proxy through which the driver uses a system in the simulation. Every function that talks to the nodes is forwarded
 * to `clients.ts`, which runs on the clients' simulated machine.
 */
import type { Key, Operations } from 'knossos-js';
import type {
  AdapterCall,
  Call,
  CallDetails,
  Client,
  Connection,
  RunningSystem,
  StartedWorkload,
} from '../../client.ts';
import { EnvironmentError } from '../../errors.ts';
import type { ClusterSpec, Member, Node } from '../../runtime.ts';
import type { Settings, System, SystemContext } from '../../system.ts';
import type { ProgramMachine } from './machine.ts';
import { pack, packError, unpack, unpackError, type PackedError } from './values.ts';
import { ClientCall } from '../../drive/load/operation.ts';
import { ClientSession } from '../../drive/load/sessions.ts';

/** The settings that the clients' program receives as its command-line argument. */
export interface ClientsSetup extends Pick<ClusterSpec, 'ports'> {
  readonly systemUrl: string;
  /**
   * The URL of the main file of `knossos-js`. It is set only under Yarn's Plug'n'Play, whose module loader does not run
   * in simulated programs.
   */
  readonly checkersUrl?: string;
  readonly members: readonly Omit<Member, 'address'>[];
  readonly settings: Settings;
}

/**
 * The serialized form of an argument to one of the system's functions. A context object is serialized property by
 * property, omitting its settings, its time and its abort signal.
 */
export type Argument =
  | { readonly node: string }
  | { readonly nodes: readonly string[] }
  | { readonly context: Readonly<Record<string, Argument>> }
  | { readonly value: unknown };

/** A message from the driver to the clients' program. A client is identified by the ID of the call that opened it. */
export type ToClients =
  | readonly ['call', id: number, path: readonly string[], args: readonly Argument[]]
  | readonly ['start', id: number, binding: number, seed: number]
  | readonly ['open', id: number, binding: number, node: string, nodes: readonly string[], process: number]
  | readonly [
      'invoke',
      id: number,
      client: number,
      f: string,
      key: Key | null,
      process: number,
      session: number,
      tokenOrigin: number,
      formSeed: number,
      ...value: unknown[],
    ]
  | readonly ['close', id: number, client: number]
  | readonly ['abort', id: number, reason: string]
  | readonly ['node', request: number, error: PackedError | null, result?: unknown];

export type FromClients =
  | readonly ['returned', id: number, ...value: unknown[]]
  | readonly ['threw', id: number, PackedError]
  | readonly ['token', id: number, isSet: boolean]
  | readonly ['answeredBy', id: number, node: string]
  | readonly ['form', id: number, name: string]
  | readonly ['details', id: number, CallDetails]
  | readonly ['uses', client: number, node: string]
  | readonly ['node', request: number, node: string, method: keyof Node, args: readonly unknown[]];

/**
 * The properties of a `System` whose functions only compute values, and can therefore run in the harness. Any other
 * function might talk to the nodes, and must run inside the simulation.
 */
const LOCAL: ReadonlySet<string> = new Set<keyof System>([
  'recipe',
  'packages',
  'minNodes',
  'workloads',
  'promises',
  'progress',
  'forms',
  'swarmWorkloads',
  'intolerantOf',
  'nodeNames',
  'serves',
  'printedReports',
  'specification',
  'rarePaths',
]);

const isNode = (value: unknown): value is Node => typeof (value as Node | undefined)?.address === 'function';
const isContext = (value: unknown): value is SystemContext =>
  (value as SystemContext | undefined)?.signal instanceof AbortSignal;

function argumentOf(value: unknown): Argument {
  if (isNode(value)) return { node: value.name };
  if (Array.isArray(value) && value.every(isNode)) return { nodes: value.map(({ name }) => name) };
  if (!isContext(value)) return { value };
  const { settings: _, time: __, signal: ___, ...more } = value;
  const given = Object.entries(more).filter(([, part]) => part !== undefined);
  return { context: Object.fromEntries(given.map(([name, part]) => [name, argumentOf(part)])) };
}

export class RemoteSystem {
  readonly system: System;
  #machine: ProgramMachine | undefined;
  #nodes: readonly Node[] = [];
  readonly #calls = new Map<number, (error: Error | undefined, value?: unknown) => void>();
  /** The nodes that each client was given when it was opened, keyed by client ID. */
  readonly #connections = new Map<number, readonly Node[]>();
  /** The operations that are in progress, keyed by call ID. */
  readonly #operations = new Map<number, AdapterCall>();
  #lastId = 0;

  constructor(system: System) {
    this.system = {
      ...system,
      ...Object.fromEntries(
        Object.entries(system).flatMap(([name, member]) =>
          LOCAL.has(name) ? [] : [[name, this.#remote(member, [name])]],
        ),
      ),
      clients: system.clients.map((binding, i) => ({
        ...binding,
        open: (connection) => this.#open(i, connection),
        ...(binding.start && { start: (run) => this.#start(i, run) }),
      })),
    };
  }

  /** Connects the proxy to the clients' machine. This must be called before any function of {@link system}. */
  connect(machine: ProgramMachine, nodes: readonly Node[]): void {
    this.#machine = machine;
    this.#nodes = nodes;
    machine.onMessage = (message: FromClients) => this.#onMessage(message);
  }

  /**
   * Returns a copy of `value` in which every function is replaced by a proxy. Each proxy calls the corresponding
   * function in the clients' program. `value` is nested inside the `System` object, and `path` lists the property names
   * that lead to it.
   */
  #remote(value: unknown, path: readonly string[]): unknown {
    if (typeof value === 'function')
      return (...args: unknown[]) =>
        this.#call((id) => ['call', id, path, args.map(argumentOf)], args.find(isContext)?.signal);
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([name, part]) => [name, this.#remote(part, [...path, name])]),
    );
  }

  async #start(binding: number, { seed, signal }: RunningSystem): Promise<StartedWorkload> {
    const properties = await this.#call((id) => ['start', id, binding, seed], signal).catch(
      (cause: Error) => {
        throw new EnvironmentError(cause.message, { cause });
      },
    );
    return {
      properties: properties as StartedWorkload['properties'],
      open: (connection) => this.#open(binding, connection),
    };
  }

  async #open(binding: number, { node, nodes, process }: Connection): Promise<Client<Operations>> {
    let client = 0;
    const methods = (await this.#call((id) => {
      this.#connections.set((client = id), nodes);
      return ['open', id, binding, node.name, nodes.map(({ name }) => name), process];
    })) as readonly string[];
    const method = (f: string) => (call: Call) =>
      this.#call((id) => {
        this.#operations.set(id, call);
        return [
          'invoke',
          id,
          client,
          f,
          call.key ?? null,
          call.process,
          call.session.id,
          call.session instanceof ClientSession ? call.session.tokenOrigin : call.session.id,
          call instanceof ClientCall ? call.formSeed : id,
          ...pack(call.value),
        ];
      }, call.signal);
    return {
      ...Object.fromEntries(methods.map((f) => [f, method(f)])),
      [Symbol.asyncDispose]: async () => {
        await this.#call((id) => ['close', id, client]);
        this.#connections.delete(client);
      },
    } as Client<Operations>;
  }

  #call(make: (id: number) => ToClients, signal?: AbortSignal): Promise<unknown> {
    const id = ++this.#lastId;
    return new Promise((resolve, reject) => {
      const abort = (): void =>
        this.#send(['abort', id, (signal?.reason as Error | undefined)?.message ?? 'aborted']);
      this.#calls.set(id, (error, value) => {
        signal?.removeEventListener('abort', abort);
        if (error) reject(error);
        else resolve(value);
      });
      this.#send(make(id));
      if (signal?.aborted) abort();
      else signal?.addEventListener('abort', abort, { once: true });
    });
  }

  #send(message: ToClients): void {
    this.#machine?.process?.deliver(['message', ...message]);
  }

  #onMessage(message: FromClients): void {
    const id = message[1];
    switch (message[0]) {
      case 'token': {
        // The client has set or cleared its session token. The token itself stays in the clients' program, and null
        // stands in for it here, because the driver only needs to know whether there is one.
        const operation = this.#operations.get(id);
        if (operation) operation.session.token = message[2] ? null : undefined;
        return;
      }
      case 'answeredBy':
        return this.#operations.get(id)?.answeredBy(message[2]);
      case 'form': {
        const call = this.#operations.get(id);
        return call instanceof ClientCall ? call.noteForm(message[2]) : undefined;
      }
      case 'details':
        return this.#operations.get(id)?.noteDetails?.(message[2]);
      case 'uses':
        // Read the node's `address` property, because the driver watches for that access to learn which nodes a client
        // uses.
        return void this.#connections.get(id)?.find(({ name }) => name === message[2])?.address;
      case 'node': {
        const [, , name, method, args] = message;
        const node = this.#nodes.find((one) => one.name === name) as Node;
        return void (node[method] as (...given: unknown[]) => Promise<unknown>)(...args).then(
          (result) => this.#send(['node', id, null, result]),
          (error: unknown) => this.#send(['node', id, packError(error)]),
        );
      }
      default: {
        const settle = this.#calls.get(id);
        this.#calls.delete(id);
        this.#operations.delete(id);
        if (message[0] === 'threw') settle?.(unpackError(message[2]));
        else settle?.(undefined, unpack(message.slice(2)));
      }
    }
  }
}
