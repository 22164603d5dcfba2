import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { Member, Recipe } from '../harness/runtime.ts';
import lostReply from './lost-reply.ts';
import lostRequest from './lost-request.ts';
import reset from './reset.ts';
import { availableLocalRuntime } from './testing/available-runtimes.ts';
import { faultContexts } from './testing/fault-context.ts';
import { testbedOn } from './testing/runtime-testbed.ts';
import type { Testbed } from './testing/testbed.ts';

/** An HTTP server that prints each request that it handles. */
const SERVER = `require('http').createServer((request, reply) => {
  console.log('received', request.url);
  reply.end();
}).listen(7200, process.argv[1])`;
/** A client that sends numbered requests, and prints the requests that fail. */
const CALLER = `(async () => {
  for (let i = 0; ; i++, await require('timers/promises').setTimeout(10))
    await fetch('http://' + process.argv[1] + '/' + i).catch((error) => console.log(error.cause.code, '/' + i));
})()`;

/** Returns the recipe for a node. n1 sends requests to n2, and n3 is idle. */
function recipe({ name, host }: Member, [, server]: readonly Member[]): Recipe {
  if (name === 'n3') return { command: ['sleep', '100000'] };
  const words = name === 'n1' ? [CALLER, server?.address('service') ?? ''] : [SERVER, host];
  return { command: [process.execPath, '-e', ...words] };
}

const { runtime, unavailable } = await availableLocalRuntime();
const isMissing = !runtime.capabilities.has('shape');

describe.skipIf(isMissing)(`faults on a link${isMissing ? ` (skipped: ${unavailable.shape})` : ''}`, () => {
  let testbed: Testbed;
  const outputOf = (node: number): readonly string[] =>
    testbed.cluster.nodes[node - 1]?.lastLines(1000) ?? [];
  beforeAll(async () => {
    testbed = await testbedOn(runtime, recipe);
    await vi.waitUntil(() => outputOf(2).some((line) => line.startsWith('received')), 60_000);
  });
  afterAll(async () => {
    await testbed[Symbol.asyncDispose]();
  });

  test('the network knows which node calls which', async () => {
    expect(await testbed.cluster.network.connections?.()).toEqual([{ from: 'n1', to: 'n2' }]);
  });

  test('a request whose reply is lost has been carried out, and its caller sees a reset', async () => {
    const failedRequests = () => outputOf(1).flatMap((line) => /^ECONNRESET (\S+)/.exec(line)?.[1] ?? []);
    expect(failedRequests()).toEqual([]);
    const injection = await lostReply.inject(faultContexts(testbed).context(1), 'n1..n2');
    await expect.poll(failedRequests).not.toEqual([]);
    expect(await injection.heal()).toMatchObject({ outcome: 'confirmed' });
    expect(injection).toMatchObject({
      what: expect.stringContaining('replies from n2 to n1 are lost'),
      evidence: { outcome: 'confirmed' },
    });
    const received = failedRequests().map((path) => `received ${path}`);
    await expect.poll(() => outputOf(2)).toEqual(expect.arrayContaining(received));
  });

  test('a lost request is never carried out', async () => {
    const failures = () => outputOf(1).flatMap((line) => / (\/\d+)$/.exec(line)?.[1] ?? []);
    const earlier = new Set(failures());
    const neverReceived = () =>
      failures().filter((path) => !earlier.has(path) && !outputOf(2).includes(`received ${path}`));
    const injection = await lostRequest.inject(faultContexts(testbed).context(1), 'link');
    await expect.poll(neverReceived, { timeout: 30_000 }).not.toEqual([]);
    await injection.heal();
    expect(injection).toMatchObject({
      what: expect.stringContaining('requests from n1 to n2 are lost'),
      evidence: { outcome: 'confirmed' },
    });
  });

  test.each(['n1..n3', 'clients'])(
    'lost-reply:%s is skipped, because there are no replies',
    async (variant) => {
      const injection = await lostReply.inject(faultContexts(testbed).context(1), variant);
      await injection.heal();
      expect(injection.evidence).toMatchObject({
        outcome: 'skipped',
        reason: expect.stringContaining('too few'),
      });
    },
  );

  test('the connections of the clients can be reset', async () => {
    const injection = await reset.inject(faultContexts(testbed).context(1), 'clients..n2');
    expect(await injection.heal()).toMatchObject({ outcome: 'confirmed' });
    expect(injection.evidence).toEqual({ outcome: 'confirmed', how: 'n2→clients reset a test connection' });
  });
});
