import { appendFile, mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SkewedClock } from '../../simulation/skewed-clock.ts';
import type { Skew } from '../../runtime.ts';
import { seeded } from '../../random.ts';
import { openMessageLog, type MessageRecord } from '../../record/message-log.ts';
import { traceMessages, type TracedMessage } from '../../report/nodes/message-trace.ts';
import { readTrace } from '../../report/nodes/read-messages.ts';
import { defineSystem, type MessageEvent } from '../../system.ts';
import type { Time } from '../../time.ts';
import { registerCluster } from '../testing/register-cluster.ts';
import { virtualTime } from '../testing/virtual-time.ts';
import { collectMessages } from './collect-messages.ts';
import { traitsOf } from '../../traits.ts';

const names = ['n1', 'n2', 'n3'];

/**
 * Simulates nodes that keep sending messages and timestamp them with their own clocks. It also records the true times
 * of the messages.
 */
function chatter(time: Time, skews: Readonly<Record<string, Skew>>) {
  const random = seeded(7).fork('chatter');
  const clocks = new Map(names.map((name, i) => [name, { skewed: new SkewedClock(), boot: i * 3.6e15 }]));
  const recorded = new Map<string, MessageEvent[]>(names.map((name) => [name, []]));
  const truth: TracedMessage[] = [];
  const read = (name: string): number => {
    const { skewed, boot } = clocks.get(name) ?? expect.unreachable();
    return boot + skewed.shown(time.now() / 1e6) * 1e6;
  };
  for (const [name, skew] of Object.entries(skews))
    time.after(1000, () => clocks.get(name)?.skewed.skew(skew, time.now() / 1e6));
  for (let i = 0; i < 400; i++)
    time.after(i * 5, () => {
      const [from, to] = [names[i % 3] as string, names[(i + 1 + (i % 2)) % 3] as string];
      const sent = time.now();
      recorded.get(from)?.push(['sent', i, to, 'ping', null, read(from)]);
      if (random.fraction() < 0.2) return void truth.push({ from, to, name: 'ping', sent });
      time.after(1 + random.fraction() * 5, () => {
        recorded.get(to)?.push(['arrived', i, from, 'ping', null, read(to)]);
        truth.push({ from, to, name: 'ping', sent, arrived: time.now() });
      });
    });
  const system = defineSystem({
    ...registerCluster(time, names, 1).system,
    messages: async ({ name }, cursor) => {
      await time.sleep(0.2 + random.fraction());
      const at = read(name);
      const all = recorded.get(name) ?? [];
      const [events, next] = [all.slice(Number(cursor)), String(all.length)];
      await time.sleep(0.2 + random.fraction());
      return { at, next, events };
    },
  });
  return { system, truth };
}

async function collected(skews: Readonly<Record<string, Skew>>) {
  const time = virtualTime();
  const { system, truth } = chatter(time, skews);
  const rounds: MessageRecord[] = [];
  const messageLog = { write: (round: MessageRecord) => void rounds.push(round), [Symbol.dispose]: () => {} };
  const { cluster } = registerCluster(time, names, 1);
  await time.run(async () => {
    const done = new AbortController();
    time.after(2500, () => done.abort());
    await collectMessages(
      {
        system,
        settings: { options: {}, bug: undefined, runtime: 'local' },
        traits: traitsOf('local', system),
        time,
        nodes: cluster.nodes,
        messageLog,
      },
      done.signal,
    );
  });
  const found = traceMessages(rounds).toSorted((a, b) => a.sent - b.sent);
  return { found, truth: truth.toSorted((a, b) => a.sent - b.sent) };
}

/** Returns the differences between the computed times and the true times, in milliseconds. */
const errors = (found: readonly TracedMessage[], truth: readonly TracedMessage[]) =>
  found.flatMap(({ sent, arrived = NaN }, i) => {
    const { sent: sentAt = NaN, arrived: arrivedAt = NaN } = truth[i] ?? {};
    return [Math.abs(sent - sentAt) / 1e6, Math.abs(arrived - arrivedAt) / 1e6].filter(
      (ms) => !Number.isNaN(ms),
    );
  });

test('message times are converted from the nodes’ clocks with an error below the round-trip time', async () => {
  const { found, truth } = await collected({});
  expect(found.length).toBe(400);
  expect(found.filter(({ arrived }) => arrived === undefined).length).toBe(
    truth.filter(({ arrived }) => arrived === undefined).length,
  );
  expect(Math.max(...errors(found, truth))).toBeLessThan(1);
});

test('clock jumps and drift are corrected; only near a jump is the error up to one polling interval', async () => {
  const { found, truth } = await collected({ n1: { offsetMs: 3000 }, n2: { rate: 1.2 } });
  expect(found.length).toBe(400);
  const byTime = new Map(truth.map((message) => [`${message.from} ${message.to}`, message]));
  expect(byTime.size).toBe(6);
  const key = ({ from, to }: TracedMessage) => `${from} ${to}`;
  for (const pair of byTime.keys()) {
    const [computed, actual] = [found, truth].map((all) =>
      all.filter((message) => key(message) === pair),
    ) as [TracedMessage[], TracedMessage[]];
    const settled = (of: readonly TracedMessage[]) => of.filter(({ sent }) => sent < 0.7e9 || sent > 1.4e9);
    expect(Math.max(...errors(settled(computed), settled(actual)))).toBeLessThan(3);
    expect(Math.max(...errors(computed, actual))).toBeLessThan(300);
  }
});

test('events are matched to messages, replies to their requests, and malformed lines are ignored', async () => {
  await using folder = await mkdtempDisposable(join(tmpdir(), 'labrys-mail-'));
  const round = { asked: 5, answered: 7, at: 1006, shared: -1000 };
  {
    using log = openMessageLog(folder.path);
    log.write({
      ...round,
      node: 'n1',
      events: [
        ['arrived', 1, 'n2', 'ask', 3, 1030],
        ['answered', 1, 'n2', 'ask', null, 1035],
      ],
    });
    log.write({ ...round, node: 'n1', events: [['arrived', 1, 'n2', 'ask', 3, 1050]] });
    log.write({
      ...round,
      node: 'n1',
      events: [
        ['sent', 1, 'n2', 'tell', null, 1010],
        ['sent', 2, 'n9', 'tell', null, 1010],
      ],
    });
    log.write({
      ...round,
      node: 'n2',
      events: [
        ['sent', 1, 'n1', 'ask', 3, 1020],
        ['returned', 1, 'n1', 'ask', null, 1040],
      ],
    });
  }
  await appendFile(
    join(folder.path, 'messages.jsonl'),
    'null\n7\n{"node":"n1","events":[]}\n{"from":"a","to":"b","name":"c","sent":1}\n{"sent":"x"}\n{"torn',
  );
  const after = (cause: string) => ({ cause, causeInferred: true });
  const messages = [
    { from: 'a', to: 'b', name: 'c', sent: 1 },
    { from: 'n1', to: 'n2', name: 'tell', sent: 10, id: 'n1/1', ...after('n2/1') },
    { from: 'n2', to: 'n1', name: 'ask', term: 3, sent: 20, arrived: 30, id: 'n2/1' },
    {
      from: 'n1',
      to: 'n2',
      name: 'ask reply',
      sent: 35,
      arrived: 40,
      id: 'n2/1/reply',
      replyTo: 'n2/1',
      ...after('n2/1'),
    },
  ];
  expect(readTrace(folder.path).messages).toEqual(messages);
});

test('malformed events of a node are ignored', () => {
  const bad = [
    null,
    7,
    [],
    ['sent', 'x', 'n2', 'a', null, 1],
    ['sent', 1, 2, 'a', null, 1],
    ['sent', 1, 'n2', {}, null, 1],
    ['sent', 1, 'n2', 'a', 'x', 1],
    ['sent', 1, 'n2', 'a', null, 'x'],
  ];
  const round = { node: 'n1', asked: 0, answered: 1, at: 1, shared: 0, events: bad };
  expect(traceMessages([round, { ...round, node: 'n2' }, { ...round, at: null }])).toEqual([]);
});
