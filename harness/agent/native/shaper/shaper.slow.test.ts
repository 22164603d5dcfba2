import { execFile } from 'node:child_process';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import * as fc from 'fast-check';
import { beforeAll, describe, expect, test } from 'vitest';
import { commandPath } from '../../../support/command-path.ts';
import { compile } from '../build.ts';
import { testFolder } from '../../../support/testing/test-folder.ts';

const here = import.meta.dirname;
const compiler = commandPath(process.env['CC'] ?? 'cc');
const linux = process.platform === 'linux';
const unless = !linux ? ' (skipped: only on Linux)' : compiler ? '' : ' (skipped: no C compiler)';

describe.skipIf(unless !== '')(`the shaper’s parsers${unless}`, () => {
  const scratch = testFolder('fuzz');

  const program = join(scratch, 'fuzz');

  beforeAll(async () => {
    const units = globSync('*.c', { cwd: here }).filter((file) => file !== 'shaper.c');
    const strict = ['-g', '-Werror', '-fsanitize=address,undefined', '-fno-sanitize-recover=all'];
    await compile(
      units.map((file) => join(here, file)),
      program,
      strict,
    );
  });

  test('survive malformed input', async () => {
    const rounds = 200 * Number(process.env['FC_RUNS'] ?? 100);
    const survives = async (seed: number): Promise<void> => {
      const { stderr } = await promisify(execFile)(program, [String(seed), String(rounds)], {
        maxBuffer: 1 << 28,
      });
      const [parsed = 0, whole = 0, reset = 0] = (stderr.match(/\d+/g) ?? []).map(Number);
      expect(parsed).toBeGreaterThan(rounds);
      expect(whole).toBeGreaterThan(parsed / 2);
      expect(reset).toBeGreaterThan(parsed / 20);
    };
    // The program derives all of its inputs from one seed.
    await fc.assert(fc.property(fc.noBias(fc.nat()), survives), { numRuns: 1, endOnFailure: true });
  });
});
