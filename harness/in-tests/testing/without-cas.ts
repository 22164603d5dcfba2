import example from '../../kit/example/system.ts';
import { kitClient } from '../../kit/client.ts';
import register, { type RegisterOps } from '../../../workloads/register.ts';
import { clientFor, type Client } from '../../client.ts';

/** A correct register whose client has no compare-and-set. */
export default {
  ...example,
  clients: [
    clientFor(register, async (connection) => {
      const { read, write } = (await kitClient(register).open(connection)) as unknown as Client<RegisterOps>;
      return { read, write };
    }),
  ],
};
