import { type Account, type SystemContext, deadline, type Node, NotApplied, parseAddress } from 'labrys';

/**
 * The connection timeout. It is long enough for any live node, because the kernel accepts connections even while the
 * node's processes are paused.
 */
const CONNECT_MS = 500;

/**
 * The timeout for queries about a node's state. It is short so that a paused or partitioned node does not delay the
 * queries to the other nodes.
 */
const REQUEST_TIMEOUT_MS = 1_000;

export type Command = readonly string[];
export type Reply = string | number | null | readonly Reply[];

/**
 * A connection to one Redis server. It uses the official client library with reconnection and retries disabled, because
 * they would hide errors from the test. Any error other than a rejected command closes the connection.
 */
export interface RedisConnection {
  readonly closed: boolean;
  send(command: Command, signal: AbortSignal): Promise<Reply>;
  /** Executes the commands atomically, with MULTI and EXEC. */
  transaction(commands: readonly Command[], signal: AbortSignal): Promise<readonly Reply[]>;
  /** Sends the commands together, and ignores the replies, including errors. It rejects if the connection is lost. */
  attempt(commands: readonly Command[], signal: AbortSignal): Promise<void>;
  close(): void;
}

/** Connects to the Redis server at `address`, which has the form `host:port`. */
export async function connectTo(
  address: string,
  signal: AbortSignal,
  account?: Account,
): Promise<RedisConnection> {
  const client = (await template()).duplicate({
    ...(account?.password && { username: account.user, password: account.password }),
    socket: { ...parseAddress(address), connectTimeout: CONNECT_MS, reconnectStrategy: false },
  });
  // Pending commands already reject with the error. The listener only keeps the error from crashing the process.
  client.on('error', () => undefined);
  const close = (): void => {
    if (client.isOpen) client.destroy();
  };
  /**
   * Runs `act`, and closes the connection if `limit` is aborted. The server may still execute the pending command, and
   * its reply must not be mistaken for the reply to a later command.
   */
  const untilAborted = async <T>(limit: AbortSignal, act: () => Promise<T>): Promise<T> => {
    limit.throwIfAborted();
    limit.addEventListener('abort', close, { once: true });
    try {
      return await act();
    } catch (error) {
      if (limit.aborted) throw limit.reason;
      const rejected = rejection(error);
      if (rejected === undefined) close();
      throw rejected ?? error;
    } finally {
      limit.removeEventListener('abort', close);
    }
  };
  await untilAborted(signal, () =>
    client.connect().catch((cause: unknown) => {
      throw new NotApplied(`no connection to ${address}: ${String(cause)}`, { cause });
    }),
  );
  return {
    get closed() {
      return !client.isReady;
    },
    send: (command, limit) => untilAborted(limit, () => client.sendCommand<Reply>([...command])),
    transaction: (commands, limit) =>
      untilAborted(limit, async () => {
        const multi = client.multi();
        for (const command of commands) multi.addCommand([...command]);
        return (await multi.exec()) as unknown as Reply[];
      }),
    attempt: (commands, limit) =>
      untilAborted(limit, async () => {
        await Promise.allSettled(commands.map((command) => client.sendCommand([...command])));
        if (!client.isReady) throw new Error(`the connection to ${address} was lost`);
      }),
    close,
  };
}

type Client = Awaited<ReturnType<typeof createTemplate>>;
let created: Promise<Client> | undefined;

/**
 * Returns a client that never connects and serves only as a template to duplicate. For every new set of options,
 * including a new address, the library builds a class with 400 commands, which takes 40 ms. Duplicates avoid that cost
 * by sharing the template's class.
 */
function template(): Promise<Client> {
  created ??= createTemplate();
  return created;
}

async function createTemplate() {
  const { createClient } = await import('@redis/client');
  return createClient({
    RESP: 2,
    disableClientInfo: true,
    disableOfflineQueue: true,
    maintNotifications: 'disabled',
    // Commands are canceled through their abort signal. The library's own 5 s timeout would set a timer for every
    // command.
    commandOptions: { timeout: undefined },
  });
}

/** Sends a single command over a new connection and returns the reply. */
export async function sendOnce(
  node: Node,
  port: string,
  command: Command,
  context: SystemContext,
): Promise<Reply> {
  using limit = deadline(context.time, REQUEST_TIMEOUT_MS, context.signal);
  const connection = await connectTo(node.address(port), limit.signal, context.settings.account);
  try {
    return await connection.send(command, limit.signal);
  } finally {
    connection.close();
  }
}

/**
 * Returns the server's version, such as `7.0.15`. We look for a Valkey version first, because Valkey also reports the
 * Redis version with which it is compatible.
 */
export async function serverVersion(node: Node, context: SystemContext): Promise<string | undefined> {
  const info = (await sendOnce(node, 'redis', ['INFO', 'server'], context)) as string;
  return (/^valkey_version:(\S+)/m.exec(info) ?? /^redis_version:(\S+)/m.exec(info))?.[1];
}

/** Error codes with which Redis rejects a command or a transaction without executing it. */
const REJECTIONS = new Set([
  'READONLY',
  'NOREPLICAS',
  'LOADING',
  'MASTERDOWN',
  'CLUSTERDOWN',
  'MOVED',
  'ASK',
  'TRYAGAIN',
  'CROSSSLOT',
  'MISCONF',
  'OOM',
  'BUSY',
  'EXECABORT',
]);
/** The rejections with which a server says that it cannot save its data, or has no memory left. */
const UNEXPECTED = new Set(['MISCONF', 'OOM']);
/** The errors that the client library raises for commands that it never sent. */
const NEVER_SENT = new Set(['ClientOfflineError', 'ClientClosedError']);

function rejection(error: unknown): NotApplied | undefined {
  if (!(error instanceof Error) || error instanceof NotApplied) return error as undefined;
  const [code = ''] = error.message.split(' ');
  const notApplied = REJECTIONS.has(code) || NEVER_SENT.has(error.constructor.name);
  return notApplied
    ? new NotApplied(error.message, { cause: error, unexpected: UNEXPECTED.has(code) })
    : undefined;
}
