import {
  appendFileSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Mirror, writePart } from './mirror.ts';

const scratch = () => mkdtempDisposableSync(join(tmpdir(), 'labrys-mirror-'));
const FILES = ['history.jsonl', 'nodes/n1/stdout.log'];
/**
 * Generates the contents of a file, as a length and a fill byte. Some files are too large to be transferred in one
 * chunk, and some contain only zeros.
 */
const bytes = fc.tuple(fc.constantFrom(0, 1, 70, 300_000, 600_000), fc.constantFrom(0, 7, 200));

test('after each update, the host has the same files as the guest', async () => {
  const steps = fc.array(fc.tuple(fc.constantFrom(...FILES), bytes, fc.boolean()), { maxLength: 6 });
  await fc.assert(
    fc.property(steps, (all) => {
      using guest = scratch();
      using host = scratch();
      mkdirSync(join(guest.path, 'nodes/n1'), { recursive: true });
      const mirror = new Mirror(guest.path, (part) => writePart(host.path, part));
      for (const [file, [length, byte], isRewritten] of all) {
        (isRewritten ? writeFileSync : appendFileSync)(join(guest.path, file), Buffer.alloc(length, byte));
        if (isRewritten) mirror.forget();
        mirror.update(['n1']);
        expect(readFileSync(join(host.path, file)).equals(readFileSync(join(guest.path, file)))).toBe(true);
      }
    }),
  );
});

test('a guest writes neither outside of its run, nor the files of the host', () => {
  using results = scratch();
  for (const path of [
    '../other',
    'nodes/../../other',
    'plan.json',
    './result.json',
    '/heal.jsonl',
    '/run.log',
  ])
    writePart(join(results.path, 'run'), { path, at: 0, end: 1, bytes: 'eA==' });
  expect(readdirSync(results.path, { recursive: true })).toEqual(['run', 'run/run.log']);
});
