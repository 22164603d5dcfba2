import type { Key, ModelName } from 'knossos-js';
import {
  type Call,
  type ClientBinding,
  clientsOn,
  type Connection,
  NotApplied,
  type Settings,
  type SystemOption,
} from 'labrys';
import sessions from 'labrys/workloads/sessions';

/** How long an operation waits for its node to receive every write that the session has already seen. */
export const WAIT_MS = 200;
const POLL_MS = 5;

/** The `tokens` option, which is shared by all systems that use a {@link sessionsClient}. */
export const tokensOption: SystemOption = {
  about:
    'whether, in the sessions workload, a read waits until its server has everything that the session has seen',
  default: 'on',
  choices: ['on', 'off'],
};

/**
 * Returns a value for a system's `promises` field. It declares that the system guarantees the given models in the
 * `sessions` workload, unless the option `tokens` is `off`.
 */
export const withTokens =
  (...models: readonly ModelName[]) =>
  ({ tokens }: Settings['options'], workload?: string): readonly ModelName[] =>
    workload === 'sessions' && tokens !== 'off' ? models : [];

/** Returns the `variations` of an option that a swarm varies only in `sessions`, because other workloads may fail with it. */
export const forSessions =
  (...values: readonly string[]) =>
  (_: Settings['options'], workload?: string): readonly string[] =>
    workload === 'sessions' ? values : [];

/**
 * The workload `sessions` for a system that is checked for sequential consistency. A swarm does not delete keys, because
 * that check has run out of time, and it is easier if every value is written only once.
 */
export const SEQUENTIAL_SESSIONS = { workload: 'sessions', variations: { deletes: ['0'] } };

/**
 * A replicated store whose servers can report their replication position, such as a log offset. A session's token is
 * the latest position that it has seen, and the session passes this token to the store's methods. If the server has not
 * reached that position, a method has no effect and resolves with `behind`, possibly after waiting for up to
 * {@link WAIT_MS}.
 */
export interface TokenStore<Token> {
  /**
   * Reads a key on the client's own node. The returned token is a replication position, and must be at or after the
   * write that produced the value.
   */
  read(
    key: Key,
    token: Token | undefined,
    signal: AbortSignal,
  ): Promise<{ readonly value: number | null; readonly token: Token } | 'behind'>;
  /**
   * Writes a key, or deletes it if the value is `null`. In the result, `node` is the node that responded, and the token
   * is a replication position at or after this write.
   */
  write(
    key: Key,
    value: number | null,
    token: Token | undefined,
    signal: AbortSignal,
  ): Promise<{ readonly node: string; readonly token: Token } | 'behind'>;
  /** Combines two session tokens. A server that has caught up with the result has also caught up with both of them. */
  merge(one: Token, other: Token): Token;
  close(): unknown;
}

/**
 * Returns the client for the `sessions` workload. Each session carries a token, which is the latest replication
 * position that it has seen. An operation fails with {@link NotApplied} if its server does not reach that position in
 * time. If this happens to a write, even the primary is missing data that the session has seen, so the client discards
 * the token and starts a new session.
 */
export function sessionsClient<Token>(open: (connection: Connection) => TokenStore<Token>): ClientBinding {
  return clientsOn(open)(sessions, (store, { settings, time }) => {
    const usesTokens = settings.options['tokens'] !== 'off';
    /**
     * Retries `attempt` until the server has caught up with the session's token, and then updates the token. Resolves
     * with `undefined` if the server does not catch up in time.
     */
    const withToken = async <Answer extends { readonly token: Token }>(
      { session, signal }: Call,
      attempt: (token: Token | undefined) => Promise<Answer | 'behind'>,
    ): Promise<Answer | undefined> => {
      if (!usesTokens) session.token = null;
      const token = (session.token ?? undefined) as Token | undefined;
      for (const end = time.now() + WAIT_MS * 1e6; ; await time.sleep(POLL_MS, signal)) {
        const answer = await attempt(token);
        if (answer !== 'behind') {
          if (usesTokens) session.token = store.merge(token ?? answer.token, answer.token);
          return answer;
        }
        if (time.now() >= end) return undefined;
      }
    };
    const write = async (call: Call, value: number | null): Promise<void> => {
      const answer = await withToken(call, (token) => store.write(call.key, value, token, call.signal));
      if (answer !== undefined) return call.answeredBy(answer.node);
      call.session.token = undefined;
      throw new NotApplied('the primary is missing a write that the session has seen');
    };
    return {
      async read(call) {
        const answer = await withToken(call, (token) => store.read(call.key, token, call.signal));
        if (answer === undefined) throw new NotApplied('the server has not reached the session’s token');
        return answer.value;
      },
      write: (call) => write(call, call.value),
      delete: (call) => write(call, null),
    };
  });
}
