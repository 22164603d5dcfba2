import type { Key, ModelName } from 'knossos-js';
import {
  type Call,
  type ClientBinding,
  clientsOn,
  type Connection,
  NotApplied,
  type Session,
  type Settings,
  type SystemOption,
} from 'labrys';
import sessions from 'labrys/workloads/sessions';

/** How long an operation waits for its node to reach the session's token. */
export const WAIT_MS = 200;
const POLL_MS = 5;
/** A token may never be reached after a failover. A session gives it up when this many operations in a row have waited in vain. */
const MAX_REFUSALS = 5;

/** The option `tokens` of every system with a {@link sessionsClient}. */
export const tokensOption: SystemOption = {
  about:
    'in the workload sessions. on: a read waits until its server has all that the session has seen; off: it does not',
  default: 'on',
  choices: ['on', 'off'],
};

/** For `promises`: these models in the workload `sessions` with tokens, and otherwise none. */
export const withTokens =
  (...models: readonly ModelName[]) =>
  ({ tokens }: Settings['options'], workload?: string): readonly ModelName[] =>
    workload === 'sessions' && tokens !== 'off' ? models : [];

/**
 * A replicated store whose servers tell how far they are. Its methods get the session's token, if it has one. They resolve with
 * `behind`, and have no effect, if the server has not reached it. They may first wait for {@link WAIT_MS}.
 */
export interface TokenStore<Token> {
  /** Read at the client's own node. The resulting token must cover the write whose value is returned. */
  read(
    key: Key,
    token: Token | undefined,
    signal: AbortSignal,
  ): Promise<{ readonly value: number | null; readonly token: Token } | 'behind'>;
  /** Write, or delete if the value is `null`. `node` has answered. The resulting token must cover the write. */
  write(
    key: Key,
    value: number | null,
    token: Token | undefined,
    signal: AbortSignal,
  ): Promise<{ readonly node: string; readonly token: Token } | 'behind'>;
  /** A token that covers both. */
  merge(one: Token, other: Token): Token;
  close(): unknown;
}

const refusals = new WeakMap<Session, number>();

/** The client of the workload `sessions`. An operation whose server stays behind the token fails with {@link NotApplied}. */
export function sessionsClient<Token>(open: (connection: Connection) => TokenStore<Token>): ClientBinding {
  return clientsOn(open)(sessions, (store, { settings, time }) => {
    const usesTokens = settings.options['tokens'] !== 'off';
    const withToken = async <Answer extends { readonly token: Token }>(
      { session, signal }: Call,
      attempt: (token: Token | undefined) => Promise<Answer | 'behind'>,
    ): Promise<Answer> => {
      if (!usesTokens) session.token = null;
      const current = (): Token | undefined => (session.token ?? undefined) as Token | undefined;
      const end = time.now() + WAIT_MS * 1e6;
      for (; ; await time.sleep(POLL_MS, signal)) {
        const answer = await attempt(current());
        if (answer === 'behind') {
          if (time.now() >= end) throw refusalOf(session);
          continue;
        }
        refusals.delete(session);
        if (usesTokens) session.token = store.merge(current() ?? answer.token, answer.token);
        return answer;
      }
    };
    const write = async (call: Call, value: number | null): Promise<void> => {
      const { node } = await withToken(call, (token) => store.write(call.key, value, token, call.signal));
      call.answeredBy(node);
    };
    return {
      read: async (call) =>
        (await withToken(call, (token) => store.read(call.key, token, call.signal))).value,
      write: (call) => write(call, call.value),
      delete: (call) => write(call, null),
    };
  });
}

function refusalOf(session: Session): NotApplied {
  const count = (refusals.get(session) ?? 0) + 1;
  refusals.set(session, count % MAX_REFUSALS);
  if (count === MAX_REFUSALS) session.token = undefined;
  return new NotApplied('the server has not reached the session’s token');
}
