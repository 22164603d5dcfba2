import assert from 'node:assert/strict';
import { join } from 'node:path';
import { defineComposeSystem } from 'labrys';
import { application } from 'labrys/application';

/**
 * In the URLs below, the host is the name of a service, and the port is the port inside its container. If several
 * services receive requests, use the action's `node` argument as the host.
 */
const api = 'http://api:8080';

export default defineComposeSystem({
  name: 'my-services',
  compose: {
    file: join(import.meta.dirname, 'compose.yml'),
    /**
     * The services that may be killed or paused. Remove any that represent a third-party service, such as a fake
     * payment provider.
     */
    nodes: ['nodes'],
  },
  clients: [
    application({
      /**
       * The actions that your users perform. Each call gets a new key, such as `k17`, to use as the id of whatever it
       * creates.
       */
      actions: {
        create: ({ key, fetch }) => fetch(`${api}/things/${key}`, { method: 'PUT' }),
      },
      /**
       * Labrys sometimes sends the actions in this list twice. To let different calls compete for the same key, add
       * `callsPerKey: 3`.
       */
      idempotent: ['create'],
      /**
       * The conditions that must hold, named in your own words. To inspect the system, their functions can call
       * `fetch`, `address('db')` and `exec('db', [...])`.
       */
      invariants: {
        'what was confirmed is not lost': {
          forEachKey: true,
          within: '5s',
          async eventually({ key, fetch, acknowledged }) {
            // Check only acknowledged actions, because an action that received no response may or may not have taken
            // effect.
            if (acknowledged) assert.equal((await fetch(`${api}/things/${key}`)).status, 200);
          },
        },
      },
    }),
  ],
});
