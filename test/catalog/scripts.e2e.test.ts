import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'vitest';
import { needs } from '../../docker/products/testing/suites.ts';
import { runTest } from '../../harness/in-tests/vitest.ts';
import { noNamespaces, scratch, unless } from '../integration/labrys.ts';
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
      const options = { commands, results: folder.path, time: '6s', seed: 1, options: { behavior } } as const;
      const { result } = await runTest(SHOP, { ...options, ...(restarts && RESTARTS) });
      expect(result?.verdict, result?.sentence).toBe(verdict);
      expect(result?.sentence).toMatch(says);
    });
  },
);
