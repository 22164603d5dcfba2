/**
 * Tests of what an excerpt keeps. `excerpt.slow.test.ts` uses random histories to check that no excerpt shows a false
 * violation.
 */
import { readJsonl, type Outcome } from 'knossos-js';
import { expect, test } from 'vitest';
import { memoryRecorder } from '../record/recorder.ts';
import { realTime } from '../support/time-real.ts';
import { Excerpts, type ExcerptLimits } from './excerpt.ts';

type Step = readonly [f: string, input?: unknown, output?: unknown, outcome?: Outcome];

function recording(limits: Partial<ExcerptLimits> = {}) {
  const time = realTime();
  const excerpts = new Excerpts({ filterBits: 2 ** 16, ...limits });
  const recorder = excerpts.observe(memoryRecorder(time), time);
  let process = 0;
  const perform = (key: string, ...steps: readonly Step[]): void => {
    for (const [f, input, output, outcome = 'ok'] of steps) {
      recorder.invoke(++process, 'n1', f, key, input, 1000 + process);
      recorder.end(process, outcome, f, key, output);
    }
  };
  const operations = async () => [...readJsonl(await excerpts.next()).history];
  /** Returns the operations of the next excerpt as strings such as `write x 1` and `read x 1`. */
  const next = async () =>
    (await operations()).map(({ f, key, input, output }) =>
      [f, key, input ?? output ?? []].flat().map(String).join(' '),
    );
  return { excerpts, recorder, perform, operations, next };
}

test('an excerpt has the keys on which an operation has ended, with their earlier operations in order', async () => {
  const { perform, next } = recording();
  perform('x', ['write', 1], ['read', undefined, 1]);
  perform('y', ['write', 2], ['read', undefined, undefined, 'fail']);
  perform('x', ['write', 3]);
  expect(await next()).toEqual(['write x 1', 'read x 1', 'write y 2', 'write x 3']);
  perform('x', ['write', 4, undefined, 'info']);
  perform('y', ['read', undefined, 2]);
  expect(await next()).toEqual(['write y 2', 'read y 2']);
  expect(await next()).toEqual([]);
});

test.each<readonly [string, Step, Step, readonly string[]]>([
  ['a read of its value is left out', ['write', 1], ['read', undefined, 1], []],
  ['a read of another value is kept', ['write', 1], ['read', undefined, 7], ['read x 7']],
  ['a read of what a cas wrote is left out', ['cas', [5, 1], true], ['read', undefined, 1], []],
  ['a read of what a cas expected is kept', ['cas', [5, 1], true], ['read', undefined, 5], ['read x 5']],
  ['a read of nothing after a delete is left out', ['delete'], ['read', undefined, null], []],
  ['a cas that expected its value becomes a write', ['write', 1], ['cas', [1, 3], true], ['write x 3']],
  ['a cas that expected another value is kept', ['write', 1], ['cas', [2, 3], true], ['cas x 2 3']],
  ['a refused cas is left out', ['write', 1], ['cas', [2, 3], false], []],
  ['a failed cas is kept', ['write', 1], ['cas', [1, 3], undefined, 'fail'], ['cas x 1 3']],
])('when an update is forgotten, %s', async (_, forgotten, later, expected) => {
  const { perform, next } = recording({ updatesPerKey: 1 });
  perform('x', forgotten, ['write', 2]);
  await next();
  perform('x', later);
  expect(await next()).toEqual(['write x 2', ...expected]);
});

test('the keys that were not used for the longest time are forgotten, and excuse nothing on other keys', async () => {
  const { excerpts, perform, next } = recording({ operations: 3, readsPerKey: 1 });
  perform('x', ['write', 1]);
  perform('y', ['write', 2]);
  await next();
  perform('x', ['read', undefined, 0], ['read', undefined, 1]);
  perform('z', ['write', 3]);
  await next();
  expect(excerpts.size).toBe(3);
  perform('y', ['read', undefined, 2]);
  perform('x', ['read', undefined, 2], ['cas', [8, 9], false]);
  expect(await next()).toEqual(['write x 1', 'read x 1', 'read x 2', 'cas x 8 9']);
});

test('an update has an unknown outcome and a session of its own until its response comes, even a late one', async () => {
  const { recorder, perform, operations } = recording();
  const write = async () => (perform('x', ['read', undefined, null]), (await operations())[0]);
  const unanswered = { outcome: 'info', session: expect.not.toBeOneOf([7, 100]) };
  recorder.invoke(100, 'n1', 'write', 'x', 1, 7);
  expect(await write()).toMatchObject(unanswered);
  recorder.end(100, 'info', 'write', 'x', undefined);
  expect(await write()).toMatchObject(unanswered);
  recorder.end(100, 'ok', 'write', 'x', undefined, undefined, 'n2', 8);
  expect(await write()).toMatchObject({ outcome: 'ok', session: 8, node: 'n2' });
});

test('the response of a cas and the session of an operation are kept', async () => {
  const { recorder, operations } = recording();
  recorder.invoke(0, 'n1', 'cas', 'x', [1, 2], 7);
  recorder.end(0, 'ok', 'cas', 'x', false);
  expect(await operations()).toMatchObject([{ output: false, session: 7 }]);
});

test('a call that is still open gets its response, however many others have timed out', async () => {
  const { recorder, perform, operations } = recording();
  recorder.invoke(0, 'n1', 'write', 'x', 1);
  for (let i = 0; i < 1100; i++) perform('y', ['write', i, undefined, 'info']);
  recorder.end(0, 'fail', 'write', 'x', undefined);
  expect(await operations()).toMatchObject([{ outcome: 'fail' }]);
});

test('operations beyond the limit of an excerpt are left out, and so are the later reads that saw them', async () => {
  const { excerpts, perform, next } = recording({ added: 2 });
  perform('x', ['write', 1], ['read', undefined, 1], ['write', 2], ['read', undefined, 2]);
  expect(excerpts.isSaturated).toBe(true);
  expect(await next()).toEqual(['write x 1', 'read x 1']);
  perform('x', ['read', undefined, 2], ['read', undefined, 7]);
  expect(excerpts.isSaturated).toBe(false);
  expect(await next()).toEqual(['write x 1', 'read x 1', 'read x 7']);
});

test('a response that arrives while a large excerpt is being built is not part of it', async () => {
  const { recorder, perform, operations } = recording();
  for (let i = 0; i < 5000; i++) perform('x', ['write', i]);
  recorder.invoke(0, 'n1', 'cas', 'x', [-1, -2]);
  const excerpt = operations();
  perform('x', ['write', -1]);
  recorder.end(0, 'ok', 'cas', 'x', true);
  expect((await excerpt).at(-1)).toMatchObject({ f: 'cas', outcome: 'info' });
});
