import { expect, test } from 'vitest';
import type { Call, Connection } from '../../client.ts';
import { ClientSession } from '../../drive/load/sessions.ts';
import { ProgramClient } from './client.ts';

/**
 * Runs a client program that acknowledges a write, adding `fields` to its response, and returns the resulting session.
 * If the program uses session tokens, `token` is the session's token before the write.
 */
async function sessionAfter(fields: object, token?: unknown) {
  const replies = [{ type: 'init_ok' }, { type: 'write_ok', ...fields }].map((body, i) =>
    JSON.stringify({ src: 'n1', dest: 'c0', body: { ...body, in_reply_to: i + 1 } }),
  );
  const script = 'for reply; do read request; echo "$reply"; done; read request';
  const program = {
    command: ['sh', '-c', script, 'sh', ...replies],
    ports: [],
    usesTokens: token !== undefined,
  };
  const node = { name: 'n1' };
  const connection = { node, nodes: [node], process: 0, settings: {} } as unknown as Connection;
  const client = await ProgramClient.open(program, 'sessions', connection);
  const session = new ClientSession(0);
  if (token !== undefined) session.token = token;
  client.call = { key: 'x', session } as unknown as Call;
  try {
    await client.rpc({ type: 'write', value: 1 }, new AbortController().signal);
    return { token: session.token, isLost: session.isTokenLost };
  } finally {
    client.close();
  }
}

test.each([
  { fields: { token: 8 }, token: 8, isLost: false },
  { fields: { token: null }, token: 7, isLost: false },
  { fields: {}, token: 7, isLost: false },
  { fields: { token_lost: true }, token: undefined, isLost: true },
  { fields: { token_lost: true, token: null }, token: undefined, isLost: true },
  { fields: { token_lost: true, token: 2 }, token: 2, isLost: true },
])('a reply with $fields leaves the token 7 as $token', async ({ fields, ...expected }) => {
  expect(await sessionAfter(fields, 7)).toEqual(expected);
});

test('if a program keeps its token to itself and loses it, the outcome is unknown, which ends the session', async () => {
  await expect(sessionAfter({ token_lost: true })).rejects.toThrow('has lost the token of its connection');
});
