import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testFolder } from '../../harness/support/testing/test-folder.ts';
import { labrys, labrysInProcess, start, type Finished } from './labrys.ts';

const folder = testFolder('json');
const at = (name: string): string => join(folder, name);
function write(name: string, text: string): string {
  mkdirSync(join(at(name), '..'), { recursive: true });
  writeFileSync(at(name), text);
  return at(name);
}

/**
 * Writes a system file that runs `statements`, and then exports the Raft system with the properties in `members`
 * overridden.
 */
const system = (name: string, members: string, statements = ''): string =>
  write(
    name,
    `import raft from ${JSON.stringify(new URL('../../docker/protocols/raft/system.ts', import.meta.url).href)};
     ${statements}
     export default { ...raft, ${members} };`,
  );
const SHORT = ['--runtime', 'sim', '--time', '1s'];
const json = (results = 'results'): readonly string[] => ['--json', '--results', at(results)];
const here = (...argv: readonly string[]): Promise<Finished> => labrysInProcess(...argv, ...json());
const inChild = (...argv: readonly string[]): Promise<Finished> => labrys(...argv, ...json());
const neverReady = (): string => system('never-ready.mjs', "setup() { throw new Error('no quorum'); }");

const failures: readonly (readonly [
  what: string,
  code: number,
  reason: RegExp,
  run: () => Promise<Finished>,
])[] = [
  ['no command', 64, /unknown option/, () => labrysInProcess('--json')],
  ['an unknown command', 64, /unknown command 'tets'/, () => here('tets')],
  ['an unknown option', 64, /unknown option '--tiem'/, () => here('test', 'raft', '--tiem')],
  ['a missing argument', 64, /missing required argument/, () => here('shrink')],
  ['a wrong value', 64, /no bug called "typo"/, () => here('test', 'raft', ...SHORT, '--bug', 'typo')],
  ['a runtime that does not fit', 3, /cannot be simulated/, () => here('test', 'etcd', ...SHORT)],
  ['errors', 64, /no system called/, () => here('errors', 'rafft', ...SHORT)],
  ['init', 64, /no template called/, () => here('init', 'htpp')],
  ['list', 64, /nothing called/, () => here('list', 'nothing')],
  ['export', 64, /no run nothing/, () => here('export', 'nothing')],
  ['merge', 64, /none of the directories/, () => here('merge', at('nothing'))],
  ['serve', 64, /no such directory/, () => labrysInProcess('serve', ...json('nothing'))],
  ['doctor', 64, /no such file/, () => here('doctor', '--config', 'nothing')],
  ['clean', 64, /no such file/, () => here('clean', '--config', 'nothing')],
  ['check of a missing file', 64, /no such file/, () => here('check', 'nothing.jsonl')],
  ['check of a broken file', 64, /broken\.jsonl/, () => here('check', write('broken.jsonl', '{"a":\n[}\n'))],
  [
    'check with an unknown model',
    64,
    /regster/,
    () => here('check', write('empty.jsonl', ''), '--model', 'regster'),
  ],
  [
    'report of a broken run',
    64,
    /plan\.json/,
    () => {
      for (const file of ['plan.json', 'result.json']) write(`broken/run/${file}`, '{');
      return labrysInProcess('report', ...json('broken'));
    },
  ],
  ['a run that could not run', 3, /no quorum/, () => inChild('test', neverReady(), ...SHORT)],
  [
    'a night with such a run',
    3,
    /not all tests could run/,
    () => labrys('nightly', [neverReady(), ...SHORT].join(' '), ...json('night')),
  ],
  [
    'an error in a timer of the user’s code',
    64,
    /timer\.mjs:\d+:\d+: too late/,
    () =>
      inChild(
        'test',
        system(
          'timer.mjs',
          '',
          "await new Promise(() => setTimeout(() => { throw new Error('too late'); }));",
        ),
        ...SHORT,
      ),
  ],
  [
    'a connection whose error nothing handles',
    70,
    /unhandled error from a library or a connection/,
    () =>
      inChild(
        'test',
        system(
          'socket.mjs',
          '',
          "(await import('node:net')).connect(1, '127.0.0.1'); await new Promise(() => {});",
        ),
        ...SHORT,
      ),
  ],
  [
    'a bug in Labrys',
    70,
    /a bug/,
    () => {
      const bug = `const { stringify } = JSON;
        JSON.stringify = (value) => { if (value?.systems) throw new Error('a bug'); return stringify(value); };`;
      const NODE_OPTIONS = `--conditions=@labrys/source --import=data:text/javascript,${encodeURIComponent(bug)}`;
      return start(['list', 'systems', '--json'], { NODE_OPTIONS }).finished;
    },
  ],
];

test.each(failures)('with --json, every failure has one shape: %s', async (_, exitCode, reason, run) => {
  const { code, stdout } = await run();
  expect([code, JSON.parse(stdout)]).toEqual([
    exitCode,
    expect.objectContaining({
      schema: 'labrys/failure@1',
      verdict: 'could-not-run',
      reason: expect.stringMatching(reason) as string,
    }),
  ]);
});

test('what the file of a system logs goes to stderr, also in the threads that check its workload', async () => {
  const file = system(
    'talkative.mjs',
    'clients: [kitClient({ ...register })]',
    `import { isMainThread } from 'node:worker_threads';
     import { kitClient } from 'labrys/kit/system';
     import register from 'labrys/workloads/register';
     console.log('loaded, main thread:', isMainThread);`,
  );
  const { stdout, stderr } = await inChild('test', file, ...SHORT);
  expect(JSON.parse(stdout)).toMatchObject({ schema: 'labrys/result@3' });
  expect(stderr).toContain('loaded, main thread: true\n');
  expect(stderr).toContain('loaded, main thread: false\n');
});
