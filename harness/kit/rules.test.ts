import { expect, test } from 'vitest';
import type { Protocol } from './kit.ts';
import { withRules, type RuleSettings } from './rules.ts';
import { brokenRules } from './testing/broken-rules.ts';

type Messages = { store: { in: number; out: number } };
type Operations = {
  write: { in: number; out: number };
  count: { in: void; out: number };
  own: { in: readonly [value: number, sync: boolean]; out: boolean };
};

/**
 * A protocol in which a node stores a value on the next node, which replies with the number of values that it holds.
 */
const protocol: Protocol<Messages, Operations> =
  ({ bug }) =>
  (host) => {
    const values = host.disk.list<number>('values');
    return {
      start: () => host.report({ role: 'peer' }),
      peer: {
        store: async (value) => {
          values.push(value);
          if (bug !== 'answers-before-sync') await host.disk.sync();
          return values.items.length;
        },
      },
      client: {
        write: (value) => host.call(host.peers[0] as string, 'store', value),
        count: () => values.items.length,
        own: async ([value, sync]) => {
          values.push(value);
          if (sync) await host.disk.sync();
          return sync;
        },
      },
    };
  };

test('the rules see an immediate response before a message that arrives at the same time', async () => {
  const seen: string[] = [];
  const count = () => {
    seen.push('request');
    return () => void seen.push('answer');
  };
  const make = withRules(protocol, { rules: () => ({ executes: { count } }) })({
    options: {},
    bug: undefined,
  });
  const twice: typeof make = (host) => {
    const node = make(host);
    const both = async () =>
      (await Promise.all([0, 1].map(async () => node.client.count(undefined, 'x', { token: undefined }))))
        .length;
    return { ...node, client: { ...node.client, count: both } };
  };
  await brokenRules(() => twice, [['count']]);
  expect(seen).toEqual(['request', 'answer', 'request', 'answer']);
});

test('a response that promises durable changes must follow their sync', async () => {
  const settings: RuleSettings<Messages, Operations> = { durable: { store: true, own: (synced) => synced } };
  expect(await brokenRules(withRules(protocol, settings), [['write', 1]])).toEqual([]);
  expect(await brokenRules(withRules(protocol, settings), [['write', 1]], 'answers-before-sync')).toEqual([
    'replied to store before its changes were durable',
  ]);
  expect(
    await brokenRules(withRules(protocol, settings), [
      ['own', [1, true]],
      ['own', [2, false]],
    ]),
  ).toEqual([]);
  expect(
    await brokenRules(withRules(protocol, { durable: { own: true } }), [['own', [2, false]]]),
  ).toHaveLength(1);
});

test('rules see requests before the node handles them, responses after that, and what is stored', async () => {
  const settings: RuleSettings<Messages, Operations> = {
    rules: ({ id, disk, broken }, progress) => {
      const count = (): number => disk.list('values').items.length;
      return {
        stored: (name) => broken(`${id} stored ${name} ${progress.written} ${progress.durable}`),
        asks: {
          store: (value, to) => {
            broken(`${id} asks ${to} to store ${value}`);
            return (answer) => broken(`${id} is told ${answer}`);
          },
        },
        answers: {
          store: (value, from) => {
            broken(`${id} is asked by ${from} to store ${value} after ${count()}`);
            return (answer) => broken(`${id} answers ${answer} ${progress.durable}`);
          },
        },
        executes: { count: (_, key) => (answer) => broken(`${id} counts ${answer} for ${key}`) },
      };
    },
  };
  expect(await brokenRules(withRules(protocol, settings), [['write', 7], ['count']])).toEqual([
    'n1 asks n2 to store 7',
    'n1 is told 1',
    'n1 counts 0 for x',
    'n2 is asked by n1 to store 7 after 0',
    'n2 stored values 1 0',
    'n2 answers 1 1',
  ]);
});
