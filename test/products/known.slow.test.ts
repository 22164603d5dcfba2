import { existsSync, globSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, test } from 'vitest';
import type { System } from 'labrys';
import { LOST_WRITES, STALE_READS } from '../../docker/shared/signatures.ts';
import { entriesOf } from '../../harness/known-problem.ts';
import { formsOf } from '../../harness/system.ts';

const root = join(import.meta.dirname, '../..');
const products = join(root, 'docker/products');
const faults = new Set(
  globSync('nemesis/{,scenarios/}*.ts', { cwd: root }).map((path) => basename(path, '.ts')),
).add('leader change');

/** These signatures cover every workload, including those that a product does not have. */
const shared = new Set([...LOST_WRITES, ...STALE_READS]);

const isLink = (issue: string): boolean =>
  issue.startsWith('https://') || (issue !== '' && existsSync(join(root, issue.replace(/#.*/, ''))));

test.each(globSync('*/system.ts', { cwd: products }))(
  'the known problems of %s have a link, are narrow, and name only things that exist',
  async (path) => {
    const { default: system } = (await import(join(products, path))) as { default: System };
    const workloads = system.clients.map(({ workload }) => workload);
    const options = Object.entries(system.options ?? {});
    const defaults = Object.fromEntries(options.map(([name, option]) => [name, option.default]));
    const forms = workloads.flatMap((workload) => formsOf(system, defaults, workload));
    for (const { signature, reason, issue = '', when = {} } of entriesOf(system.known)) {
      const workload = signature.replace(/( without faults)?\/.*/, '');
      const problems = [
        !shared.has(signature) &&
          !['*', ...workloads].includes(workload) &&
          `there is no workload ${workload}`,
        !/^\S.*\.$/.test(reason) && 'the reason is not a sentence',
        !isLink(issue) && 'the link is missing or broken',
        signature.split('/').length < 3 &&
          !when.message &&
          !when.printed &&
          'it matches every kind of anomaly',
        ...[...(when.after ?? []), ...(when.during ?? [])].map(
          (one) => !faults.has(one) && `there is no fault ${one}`,
        ),
        ...(when.forms ?? []).map((one) => !forms.includes(one) && `there is no form ${one}`),
        ...Object.entries(when.options ?? {}).flatMap(([name, values]) =>
          values.map((value) => {
            const option = system.options?.[name];
            return (
              !(option && (option.choices?.includes(value) ?? true)) && `there is no option ${name}=${value}`
            );
          }),
        ),
      ];
      expect(problems.filter(Boolean), signature).toEqual([]);
    }
  },
);
