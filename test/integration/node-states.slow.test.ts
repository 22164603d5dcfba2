import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { prepare } from '../../harness/plan/prepare.ts';
import { runTest } from '../../harness/run/run-test.ts';
import { readTrace } from '../../harness/report/nodes/read-messages.ts';
import { annotationsNamed } from '../../harness/record/annotations.ts';

test.each(['raft', 'multi-paxos', 'zab', 'primary-backup'])(
  '%s: the recorded value of a node is what it answers to reads, and its answers to writes follow messages of peers',
  async (system) => {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'labrys-states-'));
    const options = { workload: 'register', nemesis: 'kill', runtime: 'sim', time: 5000, seed: 1 } as const;
    const { history } = await runTest(await prepare(system, options), { logFolder: folder.path });
    const { messages, states } = readTrace(folder.path);
    const byId = new Map(messages.map((message) => [message.id, message]));
    const answers = Map.groupBy(
      messages.filter(({ name }) => name === 'answer'),
      ({ client }) => client,
    );
    const counts = { reads: 0, writes: 0 };
    for (const { id, process, f, key, output, outcome } of history) {
      if (outcome !== 'ok') continue;
      const answer = answers.get(process)?.find(({ sent }) => sent > (history.callTime[id] as number));
      if (answer === undefined) throw new Error(`the answer to operation ${id} was not recorded`);
      const held = states.filter(
        ({ node, from, to }) => node === answer.from && from <= answer.sent && answer.sent <= to,
      );
      expect(held.map(({ kind }) => kind)).toEqual(expect.arrayContaining(['role', 'log']));
      if (f === 'read') {
        counts.reads++;
        // A node may read the value at any time between receiving the request and sending the response.
        const asked = byId.get(answer.replyTo)?.arrived as number;
        const values = states.filter(
          (state) =>
            state.node === answer.from && state.key === key && state.from <= answer.sent && asked <= state.to,
        );
        expect(values.map(({ text }) => text)).toContain(JSON.stringify(output));
      }
      const cause = byId.get(answer.cause);
      if (f === 'write' && cause?.client === undefined && cause?.to === answer.from) counts.writes++;
    }
    expect(counts.reads).toBeGreaterThan(100);
    expect(counts.writes).toBeGreaterThan(20);
  },
);

test('the kill of a node that rejoins the cluster is a step in the history', async () => {
  const options = {
    nemesis: 'membership:replace',
    runtime: 'sim',
    time: 5000,
    rate: 20,
    seed: 1,
  } as const;
  const { source } = await runTest(await prepare('raft', options));
  expect(String(source)).toMatch(/"kill (n\d), to replace it".*"kill \1, to add it as a new voter"/s);
});

test('a report has the time at which its node made it, and not that of its collection', async () => {
  const options = {
    runtime: 'sim',
    bug: 'stale-read',
    nemesis: 'partition:leader',
    time: 10_000,
    seed: 1,
  } as const;
  await using folder = await mkdtempDisposable(join(tmpdir(), 'labrys-states-'));
  const { annotations, history } = await runTest(await prepare('raft', options), { logFolder: folder.path });
  const { messages } = readTrace(folder.path);
  const reports = annotationsNamed(annotations, 'violation').filter(({ what }) =>
    what.includes('served a client'),
  );
  expect(reports.length).toBeGreaterThan(0);
  const returns = Array.from({ length: history.length }, (_, id) => history.operation(id).returnTime ?? 0);
  // Each violation report includes `since`, the time at which the node sent the outdated response. Some client must
  // have received a response shortly after that time.
  for (const { time, details, nodes } of reports) {
    const since = Number(details?.since);
    expect(since).toBeLessThan(time);
    expect(returns.some((returned) => returned >= since && returned < since + 2e7)).toBe(true);
    const answers = messages.filter(({ name, from }) => name === 'answer' && from === nodes?.[0]);
    // We allow 2 ns of error, because three of the times involved are rounded to nanoseconds.
    expect(Math.min(...answers.map(({ sent }) => Math.abs(sent - since)))).toBeLessThanOrEqual(2);
  }
});
