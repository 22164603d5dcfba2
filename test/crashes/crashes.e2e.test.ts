import { globSync, readFileSync } from 'node:fs';
import { release } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'vitest';
import { needs } from '../../docker/shared/testing/suites.ts';
import type { Result } from '../../harness/record/result.ts';
import { labrys, noNamespaces, scratch, unless } from '../integration/labrys.ts';
import { CRASH_ROWS } from './rows.ts';

const missing = needs('cc');
const hasExitStatus = release().localeCompare('6.15', 'en', { numeric: true }) >= 0;
const hasStacks = () =>
  needs('gdb') === '' && !/[|@/]/.test(readFileSync('/proc/sys/kernel/core_pattern', 'utf8'));

describe.skipIf(noNamespaces !== undefined || missing !== '')(
  unless(noNamespaces, `crashes${missing}`),
  () => {
    test.concurrent.for(CRASH_ROWS)('$about: $verdict', async (row, { expect, skip }) => {
      skip(row.needsStack === true && !hasStacks(), 'it needs gdb, and core dumps in the working directory');
      skip(row.needsExitStatus === true && !hasExitStatus, 'it needs Linux 6.15');
      using results = scratch();
      const system = join(import.meta.dirname, 'store', row.isDeclared ? 'declared.ts' : 'system.ts');
      const words = `-w register --time 3s --rate 100 --seed 1 --quorum always --nemesis ${row.nemesis} --json`;
      const { stdout } = await labrys(
        'test',
        system,
        ...words.split(' '),
        '--option',
        `troubles=${row.troubles}`,
        '--results',
        results.path,
      );
      const { verdict, sentence, symptoms = [] } = JSON.parse(stdout) as Result;
      expect(verdict, sentence).toBe(row.verdict);
      expect(sentence).toMatch(row.says);
      // A crash is one problem, whatever else fails because of it.
      expect(symptoms.map(({ name }) => name.split('/')[0])).toEqual(verdict === 'pass' ? [] : ['crash']);
      expect(globSync(join(results.path, '**/core*'))).toEqual([]);
    });
  },
);
