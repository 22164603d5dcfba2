// Tests Hocuspocus, a server that synchronizes Yjs documents, with its own client and default settings. See
// docs/results/bugs-found.md.
import { join } from 'node:path';
import { HocuspocusProvider } from '@hocuspocus/provider';
import { clientFor, defineSystem, type Node } from 'labrys';
import set from 'labrys/workloads/set';

const open = (node: Node, key: unknown): HocuspocusProvider =>
  new HocuspocusProvider({ url: `ws://${node.address('ws')}`, name: String(key) });

/**
 * Resolves when the client has received the server's document and reports that the server has all of the client's
 * changes.
 */
const synced = (provider: HocuspocusProvider, signal: AbortSignal): Promise<void> =>
  new Promise((resolve, reject) => {
    const check = (): void => {
      if (!provider.synced || provider.hasUnsyncedChanges) return;
      provider.off('unsyncedChanges', check);
      resolve();
    };
    provider.on('unsyncedChanges', check);
    signal.addEventListener('abort', () => reject(signal.reason));
  });

export default defineSystem({
  name: 'hocuspocus',
  size: 1,
  rate: 20,
  ports: { ws: 1234 },
  recipe: ({ host }) => ({ command: ['node', join(import.meta.dirname, 'hocuspocus.mjs'), host, '1234'] }),
  ready: async (node, { signal }) =>
    void (await (await fetch(`http://${node.address('ws')}`, { signal })).text()),
  clients: [
    clientFor(set, ({ node }) => {
      const providers = new Map<unknown, HocuspocusProvider>();
      return {
        async add({ key, value, signal }) {
          const provider = providers.get(key) ?? open(node, key);
          providers.set(key, provider);
          provider.document.getMap().set(String(value), true);
          await synced(provider, signal);
        },
        // Read through a new client, because its document contains only data from the server.
        async read({ key, signal }) {
          const provider = open(node, key);
          try {
            await synced(provider, signal);
            return [...provider.document.getMap().keys()].map(Number);
          } finally {
            provider.destroy();
          }
        },
        [Symbol.asyncDispose]: async () => providers.forEach((provider) => provider.destroy()),
      };
    }),
  ],
});
