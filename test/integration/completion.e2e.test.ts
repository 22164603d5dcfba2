import { expect, test } from 'vitest';
import { labrys } from './labrys.ts';

test.each([
  [['test', 'raft', '--nemesis', 'kill,par'], 'kill,partition'],
  [['test', 'raft', '--model', 'causal,read-y'], 'causal,read-your-writes'],
  [['test', './examples/toykv/sys'], './examples/toykv/system.ts'],
  [['check', 'checkers/examples/amb'], 'checkers/examples/ambiguous.edn'],
])('the shell completes labrys %j', async (words, suggestion) => {
  const { stdout } = await labrys('complete', '--', ...words);
  expect(stdout.split('\n').map((line) => line.trim())).toEqual([suggestion, ':4', '']);
});
