import { clientFor, defineSystem } from 'labrys';
import sessions from 'labrys/workloads/sessions';
import { countCall } from '../../../kit/testing/counting-protocol.ts';
import store from './store-system.ts';

/**
 * A system whose clients never contact a node. Each read returns the number of calls that its session has made,
 * including the read itself.
 */
export default defineSystem({
  ...store,
  name: 'counting',
  clients: [
    clientFor(sessions, ({ time }) => {
      const write = ({ session }: { readonly session: { token: unknown } }) =>
        time.sleep(1).then(() => void countCall(session));
      return { read: ({ session }) => time.sleep(1).then(() => countCall(session)), write, delete: write };
    }),
  ],
});
