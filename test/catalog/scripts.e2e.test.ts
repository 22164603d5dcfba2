import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'vitest';
import { needs } from '../../docker/shared/testing/suites.ts';
import type { Result } from '../../harness/record/result.ts';
import { labrys, noNamespaces, scratch, unless } from '../integration/labrys.ts';
import { RESTARTS, SCRIPT_ROWS, SCRIPTS, SHOP } from './applications.ts';

const missing = needs('curl');

describe.skipIf(noNamespaces !== undefined || missing !== '')(
  unless(noNamespaces, `scripts${missing}`),
  () => {
    test.concurrent.for(SCRIPT_ROWS)('$behavior: $verdict', { timeout: 300_000 }, async (row, { expect }) => {
      const { behavior, scripts, restarts, verdict, says = /./ } = row;
      using folder = scratch();
      const commands = join(folder.path, 'commands');
      mkdirSync(commands);
      for (const [name, script] of Object.entries({ ...SCRIPTS, ...scripts }))
        writeFileSync(join(commands, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
      const options = Object.entries({ time: '6s', seed: 1, ...(restarts && RESTARTS), ...row.faults });
      const words = options.flatMap(([name, value]) => [
        `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`,
        String(value),
      ]);
      const { stdout } = await labrys(
        'test',
        SHOP,
        '--commands',
        commands,
        '--results',
        folder.path,
        ...words,
        `--option=behavior=${behavior}`,
        ...(row.waitSeconds ? [`--with=wait=${row.waitSeconds}`] : []),
        '--json',
      );
      const result = JSON.parse(stdout) as Result;
      expect(result.verdict, result.sentence).toBe(verdict);
      expect(result.sentence).toMatch(says);
    });
  },
);
