import { expect, test } from 'vitest';
import { thisMachine } from '../../provision/local/this-machine.ts';

const linux = process.platform === 'linux';
const unless = linux ? '' : ' (skipped: network namespaces exist only on Linux)';

test.skipIf(!linux)(
  `a connection is held if its data has arrived, and is silent otherwise${unless}`,
  async () => {
    await using helper = await thisMachine(() => {});
    const { agent } = helper;
    await agent.request('enter', 'own', '/proc/self/ns/net');
    const [[used = ''], [unused = '']] = await Promise.all([
      agent.request('listen', 'own'),
      agent.request('listen', 'own'),
    ]);
    expect(await agent.request('connect', 'own', '127.0.0.1', used, 100)).toEqual(['held']);
    expect(await agent.request('accept', 'own', used, 5000)).toEqual(['held']);
    expect(await agent.request('accept', 'own', unused, 20)).toEqual(['silent']);
  },
);
