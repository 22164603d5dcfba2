import type { Protocol, ProtocolSession } from '../kit.ts';

/**
 * Counts a session's calls in its token, and returns the count. The fourth call discards the token and starts again at 1.
 */
export function countCall(session: ProtocolSession): number {
  if (session.token === 3) session.token = undefined;
  return (session.token = Number(session.token ?? 0) + 1);
}

/**
 * A protocol that stores nothing. Each read returns the number of calls that its session has made, including the read
 * itself.
 */
const counting: Protocol = () => () => ({
  start() {},
  peer: {},
  client: {
    read: async (_: unknown, __: unknown, session: ProtocolSession) => countCall(session),
    write: async (_: unknown, __: unknown, session: ProtocolSession) => void countCall(session),
  },
});
export default counting;
