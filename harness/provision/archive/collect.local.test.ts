import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { agentScript } from '../../agent/agent.ts';
import { unlessInside } from '../local/testing/test-environment.ts';
import { collectData } from './collect.ts';

const MIB = 2 ** 20;

test.skipIf(!unlessInside.here)(
  `the zeros at the end of a file are restored without being transferred${unlessInside.reason}`,
  async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-collect-'));
    const original = join(folder.path, 'original');
    const files = Object.entries({
      blank: Buffer.alloc(8 * MIB),
      empty: Buffer.alloc(0),
      gap: Buffer.alloc(MIB + 1).fill(1, MIB),
      ['long'.repeat(40)]: Buffer.alloc(8 * MIB + 7).fill(1, 0, 8),
      short: Buffer.alloc(3),
    });
    mkdirSync(original);
    for (const [name, content] of files) writeFileSync(join(original, name), content);
    const words = [agentScript('programs/archive.pl'), 'self', original];
    const archive = execFileSync('perl', words, { maxBuffer: Infinity });
    expect(archive.length).toBeLessThan(3 * MIB);
    expect(await collectData(async () => Readable.from([archive]), original, folder.path)).toEqual([]);
    for (const [name, content] of files)
      expect(readFileSync(join(folder.path, 'data', name)).equals(content), name).toBe(true);
  },
);
