import type { Key, Operations } from 'knossos-js';
import { type Call, type Client, type ClientBinding, type Connection, NotApplied } from 'labrys';
import workload from 'labrys/workloads/sessions';
import { kitClient } from 'labrys/kit/system';
import type { Cookie } from './cookie.ts';

/**
 * A client with cookies behind a load balancer with sticky sessions. It uses one node as long as that accepts
 * requests, and then the next one.
 */
export const sessionsClient: ClientBinding = {
  workload: workload.name,
  async open(connection) {
    const { node, nodes } = connection;
    const binding = kitClient(workload);
    const order = [node, ...nodes.filter((other) => other !== node)];
    const clients = await Promise.all(order.map((at) => binding.open({ ...connection, node: at })));
    const cookies = cookiesOf(connection);
    /** An operation that was not applied can be repeated at another node. */
    const send = async (f: 'read' | 'write', call: Call): Promise<unknown> => {
      let lastError: unknown;
      for (const client of clients) {
        try {
          return await (client[f] as (call: Call) => Promise<unknown>)(call);
        } catch (error) {
          if (!(error instanceof NotApplied)) throw error;
          lastError = error;
        }
      }
      throw lastError;
    };
    return {
      read: async (call: Call) => {
        const [value] = (await send('read', { ...call, value: cookies.get(call.key) ?? null })) as [unknown];
        return value;
      },
      write: async (call: Call) => {
        const value = [call.value, cookies.get(call.key) ?? null];
        const next = (await send('write', { ...call, value })) as Cookie | null;
        if (next) cookies.set(call.key, next);
      },
      [Symbol.asyncDispose]: async () => {
        for (const client of clients) await client[Symbol.asyncDispose]?.();
      },
    } as Client<Operations>;
  },
};

/** The cookies of one client, by session. */
type CookieJar = Map<Key, Cookie>;

/** Cookies survive the connection: a process that reconnects still has them. */
const cookiesByRun = new WeakMap<Connection['settings'], Map<number, CookieJar>>();

function cookiesOf({ settings, process }: Connection): CookieJar {
  const all = cookiesByRun.get(settings) ?? new Map<number, CookieJar>();
  cookiesByRun.set(settings, all);
  const cookies: CookieJar = all.get(process) ?? new Map();
  all.set(process, cookies);
  return cookies;
}
