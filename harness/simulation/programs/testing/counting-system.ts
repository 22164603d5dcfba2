import { clientFor, defineSystem } from 'labrys';
import sessions from 'labrys/workloads/sessions';
import { countCall } from '../../../kit/testing/counting-protocol.ts';
import store from './store-system.ts';

/** Its clients ask no node. Each read returns the position of the read in its session. */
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
