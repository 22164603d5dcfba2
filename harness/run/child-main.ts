/** The entry point of the process that a {@link Child} starts. */
import { addAbortListener } from 'node:events';
import { createConnection, type Server, type Socket } from 'node:net';
import { createBirpc } from 'birpc';
import { EnvironmentError, LabrysError, UsageError } from '../errors.ts';
import { installVersions } from '../plan/install-version.ts';
import { prepare } from '../plan/prepare.ts';
import { needsNamespaces } from '../plan/select-runtime.ts';
import { enterNamespace } from '../provision/local/enter-namespace.ts';
import { annotationsNamed } from '../record/annotations.ts';
import type { Cluster } from '../runtime.ts';
import { interrupts } from '../support/interrupt.ts';
import { redirectConsole } from '../support/output.ts';
import { parseAddress } from '../support/sockets.ts';
import { locatedMessage, locationOf } from '../support/source-location.ts';
import { checkRun } from './check-run.ts';
import type { ChildFunctions, Failure, ParentFunctions } from './child-protocol.ts';
import type { Observer } from './run-test.ts';
import { runPart } from './swarm-part.ts';
import { testSystem } from './test-system.ts';
import { hasCrashed, ThreadPolicy } from './thread-policy.ts';
import { tryOne } from './try-one.ts';
import { knownSecrets, masked } from '../support/secrets.ts';

redirectConsole();

const print = (): void => {};
/**
 * A simulated Node.js program may reuse a thread from an earlier test, unless that has been found to change its
 * behavior. All tests in this process belong to the same search for bugs, so they share that knowledge through one
 * policy. If a test finds a violation, the parent process confirms it in fresh threads.
 */
const threads = new ThreadPolicy({ defersViolations: true });
let lastTest: Promise<unknown> = Promise.resolve();
/**
 * The cluster, while it is ready and waiting for the load to begin. The parent process may control the nodes only
 * during that time.
 */
let waiting: Cluster | undefined;
let isTesting = false;
/** True while an in-memory test has temporary files, which must be removed before the process exits. */
let hasFiles = false;
let isEnding = false;
const discarded = new AbortController();
/** Aborted when the cluster that the parent process has used is gone. */
const removed = new AbortController();

/** Runs work that may start a cluster, and records that the process must not exit before that cluster is removed. */
function interruptibly<T>(work: () => Promise<T>): Promise<T> {
  isTesting = true;
  return work().finally(() => (isTesting = false));
}

const functions: ChildFunctions = {
  async test({ system, options, waitsForParent, ...more }) {
    const test = { system, options };
    // The parent should already have started this process in the test's Linux namespaces. If that failed, this call
    // throws an error with the reason.
    if (await needsNamespaces(test)) enterNamespace();
    await installVersions(test, (version, command) =>
      parent.install(version, command).catch(({ message, hint }: Failure) => {
        throw new EnvironmentError(message, { hint });
      }),
    );
    const run = await interruptibly(() =>
      testSystem(
        test,
        {
          print,
          onStart: ({ run }) => void parent.$callOptional('onStart', run, knownSecrets()),
          onVerdict: ({ result: { verdict } }) => {
            // Ignore errors from this call, because the parent may have been killed.
            if (verdict === 'violation') parent.$callOptional('onViolation').catch(() => {});
          },
          beforeLoad: waitsForParent ? waitForParent : undefined,
        },
        more,
      ),
    ).finally(() => waitsForParent && removed.abort());
    const { folder, plan, result, annotations } = run;
    const isCutShort = annotationsNamed(annotations, 'interrupted').length > 0 && !hasCrashed(run);
    return { folder, plan, result, isCutShort };
  },
  runPart: (request) =>
    interruptibly(async () => {
      if (await needsNamespaces(request)) enterNamespace();
      using interrupted = interrupts(print);
      // Ignore errors from these calls, because the parent may have been killed.
      const tell = (sent: Promise<unknown>): void => void sent.catch(() => {});
      const observer: Observer = {
        print: (line) => tell(parent.print(masked(line))),
        update: (now) => tell(parent.update.asEvent(now)),
        onVerdict: (run) => tell(parent.onVerdict(run)),
      };
      return await runPart(request, observer, { ...interrupted, discard: discarded.signal });
    }),
  discardPart: () => discarded.abort(new Error('the test was discarded')),
  tryTest({ isDistrusted, isHelper, ...test }) {
    if (isDistrusted) threads.distrust();
    const reply = lastTest.then(async () => {
      if (isEnding) process.exit();
      const { tried } = await tryOne(test, threads, { isHelper, onFiles: () => (hasFiles = true) }).finally(
        () => (hasFiles = false),
      );
      return { tried, isDistrusted: threads.isDistrusted };
    });
    lastTest = reply.catch(() => {});
    return reply;
  },
  secretsOf: ({ system, options }) =>
    prepare(system, options, { checkMachine: false }).then(knownSecrets, knownSecrets),
  check: (request) => checkRun(request, { print }),
  async shrink(request) {
    const { shrinkRun } = await import('./shrink/shrink-run.ts');
    return await interruptibly(() => shrinkRun(request, print));
  },
  async control(name, action) {
    const node = waiting?.nodes.find((one) => one.name === name);
    if (node === undefined)
      throw new UsageError(`${name}: nodes can be controlled only before the run begins`);
    return node[action]();
  },
  end() {
    isEnding = true;
    if (hasFiles) return;
    // A run in progress listens for this signal, and removes its cluster before the process exits.
    if (!isTesting || !process.emit('SIGHUP', 'SIGHUP')) process.exit();
  },
};

const parent = createBirpc<ParentFunctions, ChildFunctions>(functions, {
  post: (message) =>
    void process.send?.(message, () => isEnding && !isTesting && !hasFiles && process.exit()),
  on: (receive) =>
    void process.on('message', (message: { readonly forwardTo?: string }, server) =>
      message.forwardTo === undefined ? receive(message) : forward(server as Server, message.forwardTo),
    ),
  serialize: (message: { readonly e?: unknown }) => ({ ...message, e: message.e && failureOf(message.e) }),
  timeout: -1,
});

// If the channel closes, the parent was killed, so shut down.
process.on('disconnect', functions.end);

const waitForParent: NonNullable<Observer['beforeLoad']> = async (cluster, { plan, system }, signal) => {
  const ports = plan.runtime === 'sim' ? [] : Object.keys(system.ports);
  const nodes = cluster.nodes.map((node) => ({
    name: node.name,
    addresses: Object.fromEntries(ports.map((port) => [port, node.address(port)])),
  }));
  waiting = cluster;
  await new Promise<void>((resolve, reject) => {
    signal.addEventListener('abort', () =>
      reject(new EnvironmentError('the test ended before it ran the load')),
    );
    parent.beforeLoad(nodes).then(resolve, reject);
  }).finally(() => (waiting = undefined));
};

/**
 * Forwards a server's connections to a node until the cluster has been removed, and then closes them. A connection that
 * is made while the network is being removed would otherwise wait for minutes, because nothing is left to refuse it.
 */
function forward(server: Server, address: string): void {
  const clients = new Set<Socket>();
  addAbortListener(removed.signal, () => {
    server.close();
    for (const client of clients) client.destroy();
  });
  server.on('connection', (client: Socket) => {
    clients.add(client.on('close', () => clients.delete(client)));
    client.allowHalfOpen = true;
    const node = createConnection({ ...parseAddress(address), allowHalfOpen: true });
    node.on('error', () => client.destroy());
    client.on('error', () => {}).on('close', () => node.destroy());
    client.pipe(node).pipe(client);
  });
}

/**
 * Converts an error so that it can be sent to the parent. An error in the user's own code counts as a usage error,
 * because the user has to fix it, just like an invalid option.
 */
function failureOf(error: unknown): Failure {
  if (error instanceof LabrysError)
    return {
      message: masked(error.message),
      hint: error.hint && masked(error.hint),
      isUsageError: error instanceof UsageError,
    };
  const isUsers = locationOf(error) !== undefined;
  const stack = error instanceof Error ? error.stack : undefined;
  const hint = isUsers ? undefined : `This is a bug in Labrys; please report it: ${masked(String(stack))}`;
  return { message: masked(locatedMessage(error)), hint, isUsageError: isUsers };
}
