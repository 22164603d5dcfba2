import { type Account, type SystemContext, deadline, type Node, NotApplied, parseAddress } from 'labrys';

/** Enough for any live node: even while its processes are paused, the kernel accepts connections. */
const CONNECT_MS = 500;

/** A paused or partitioned node must not delay the queries to the other nodes. */
const REQUEST_TIMEOUT_MS = 1_000;

export type Command = readonly string[];
export type Reply = string | number | null | readonly Reply[];

/**
 * A connection to one Redis server. It uses the official client library with reconnects and retries disabled,
 * because they would hide errors from the test. Any error other than a rejected command closes it.
 */
export interface RedisConnection {
  readonly closed: boolean;
  send(command: Command, signal: AbortSignal): Promise<Reply>;
  /** Execute the commands atomically, with MULTI and EXEC. */
  transaction(commands: readonly Command[], signal: AbortSignal): Promise<readonly Reply[]>;
  close(): void;
}

/** @param address `host:port` */
export async function connectTo(
  address: string,
  signal: AbortSignal,
  account?: Account,
): Promise<RedisConnection> {
  const client = (await template()).duplicate({
    ...(account?.password && { username: account.user, password: account.password }),
    socket: { ...parseAddress(address), connectTimeout: CONNECT_MS, reconnectStrategy: false },
  });
  // Pending commands reject with the error. Without a listener, it would also end the process.
  client.on('error', () => undefined);
  const close = (): void => {
    if (client.isOpen) client.destroy();
  };
  /**
   * Close the connection on abort. The pending command may still be executed, and its reply must not reach a
   * later one.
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
    close,
  };
}

type Client = Awaited<ReturnType<typeof createTemplate>>;
let created: Promise<Client> | undefined;

/**
 * A client that never connects and is only duplicated. For new options, which include the address, the
 * library creates a class with 400 commands, which takes 40 ms. Duplicates share the class.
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
    // The signal ends a command. The library's own limit of 5 s would set a timer for each.
    commandOptions: { timeout: undefined },
  });
}

/** Send one command over a new connection. */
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

/** `7.0.15`. Valkey also reports the version of Redis with which it is compatible. */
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
/** Errors of the client library for commands that it has not sent. */
const NEVER_SENT = new Set(['ClientOfflineError', 'ClientClosedError']);

function rejection(error: unknown): NotApplied | undefined {
  if (!(error instanceof Error) || error instanceof NotApplied) return error as undefined;
  const [code = ''] = error.message.split(' ');
  const notApplied = REJECTIONS.has(code) || NEVER_SENT.has(error.constructor.name);
  return notApplied ? new NotApplied(error.message, { cause: error }) : undefined;
}
