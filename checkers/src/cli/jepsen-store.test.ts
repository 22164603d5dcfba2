import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { main } from './cli.ts';

const store = mkdtempSync(join(tmpdir(), 'knossos-js-store-'));
afterAll(() => rmSync(store, { recursive: true }));

async function check(path: string): Promise<string> {
  let text = '';
  const write = (part: string): void => void (text += part);
  const code = await main([path], { out: write, err: write });
  return `${code} ${text.split('\n')[0]?.replaceAll(store, '…')}`;
}

test('the operations of all clients in a report of etcd’s robustness tests are checked together', async () => {
  const folder = join(store, 'TestRobustnessExploratory');
  const write = { Type: 'put-operation', Put: { Key: 'a', Value: { Value: '7' } } };
  const requests = [
    [
      { Type: 'txn', Txn: { OperationsOnSuccess: [write] } },
      { Txn: { Results: [{}] }, Revision: 2 },
    ],
    [
      { Type: 'range', Range: { Start: 'a', End: '' } },
      { Range: { KVs: [] }, Revision: 1 },
    ],
  ];
  for (const [i, [Input, Output]] of requests.entries()) {
    mkdirSync(join(folder, `client-${i}`), { recursive: true });
    const operation = { ClientId: i, Input, Call: 10 * i + 1, Output, Return: 10 * i + 2 };
    writeFileSync(join(folder, `client-${i}`, 'operations.json'), `${JSON.stringify(operation)}\n`);
  }
  expect(await check(folder)).toBe('1 …/TestRobustnessExploratory: violation');
});

test('the history in a Jepsen test directory is found, and a binary file leads to it', async () => {
  const folder = join(store, 'register', '20261222T000000');
  mkdirSync(folder, { recursive: true });
  symlinkSync(folder, join(store, 'latest'));
  writeFileSync(join(folder, 'results.edn'), '{:valid? true}');
  writeFileSync(join(folder, 'test.jepsen'), Buffer.from('JEPSEN\0\0\0\u0001'));
  expect(await check(folder)).toContain(
    '64 knossos-js: …/register/20261222T000000 is a directory without a history',
  );
  expect(await check(join(folder, 'test.jepsen'))).toContain(
    'check the history.edn file that Jepsen writes next to it',
  );

  const event = (type: string, f: string): string => `{:process 0 :type :${type} :f :${f} :value 1}\n`;
  writeFileSync(
    join(folder, 'history.edn'),
    ['write', 'read'].map((f) => event('invoke', f) + event('ok', f)).join(''),
  );
  expect(await check(folder)).toBe('0 …/register/20261222T000000/history.edn: pass');
  expect(await check(store)).toBe('0 …/latest/history.edn: pass');
  expect(await check(join(store, 'latest', 'test.jepsen'))).toContain('check …/latest/history.edn instead');
});
