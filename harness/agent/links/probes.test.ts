import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { thisMachine } from '../../provision/local/this-machine.ts';

const linux = process.platform === 'linux';
const unless = linux ? '' : ' (skipped: network namespaces exist only on Linux)';

test.skipIf(!linux)(`a connection is held even if one end starts measuring earlier${unless}`, async () => {
  await using helper = await thisMachine(() => {});
  const { agent } = helper;
  await agent.request('enter', 'own', '/proc/self/ns/net');
  const [port = ''] = await agent.request('listen', 'own');
  const accepted = agent.request('accept', 'own', port, 100);
  await sleep(60);
  expect(await agent.request('connect', 'own', '127.0.0.1', port, 100)).toEqual(['held']);
  expect(await accepted).toEqual(['held']);
});
