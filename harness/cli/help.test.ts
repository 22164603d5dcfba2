import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { stripVTControlCharacters } from 'node:util';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { allFaults, kindOfFault } from '../plan/fault-support.ts';
import { namesOf } from '../plan/plugins.ts';
import { longFlag, OPTION_GROUPS, OPTIONS } from '../plan/test-options.ts';
import { describeFindings } from './commands/doctor.ts';
import { kindOfSystem, PRODUCTS } from './system-kinds.ts';
import { addCommonOptions, AIMING_FAULTS, testCommand } from './test-command.ts';

test('`labrys --help` groups the commands in the same order as the reference page', async () => {
  const { stdout } = await execa(process.execPath, [
    fileURLToPath(new URL('bin.js', import.meta.url)),
    '--help',
  ]);
  // The groups follow the usage, the description and the options.
  const groups = stdout
    .split('\n\n')
    .slice(3)
    .map((text) => [text.split(':')[0], ...(text.match(/(?<=^ {2})[a-z]+/gm) ?? [])]);
  expect(groups).toEqual([
    ['Start', 'demo', 'init', 'doctor', 'list'],
    ['Test', 'test', 'try', 'errors', 'maelstrom'],
    ['After a violation', 'shrink', 'retest', 'replay'],
    ['Results', 'check', 'report', 'serve', 'export'],
    ['Nightly runs', 'nightly', 'merge'],
    ['Other', 'clean', 'complete', 'help'],
  ]);

  const page = readFileSync(new URL('../../docs/reference/command-line.md', import.meta.url), 'utf8');
  const rows = groups.map(([heading, ...names]) => `| ${heading} | \`${names.join('`, `')}\` |`);
  expect(page.replaceAll(/\[([^\]]*)\]\([^)]*\)/g, '$1')).toContain(rows.join('\n'));
});

test('`labrys test --help` lists every option once, in its group, and explains how to aim a fault', () => {
  let help = '';
  addCommonOptions(testCommand())
    .configureOutput({ writeOut: (text) => (help += text) })
    .outputHelp();
  const headings: readonly string[] = Object.values(OPTION_GROUPS);
  const sections = help.split('\n\n').filter((text) => headings.some((heading) => text.startsWith(heading)));
  expect(sections.map((text) => text.split('\n')[0])).toEqual(headings);
  expect(sections[0]).toMatch(/^Everyday options:\n {2}-w, --workload /);
  for (const option of Object.values(OPTIONS)) {
    const listing = sections.filter((text) =>
      new RegExp(`^ {2}(-\\w, )?${longFlag(option)} `, 'm').test(text),
    );
    expect(listing.map((text) => text.split('\n')[0])).toEqual([OPTION_GROUPS[option.group]]);
  }
  expect(help).toContain(AIMING_FAULTS);
});

test('systems and faults are grouped by kind', async () => {
  expect(namesOf('system')).toEqual(expect.arrayContaining(Object.values(PRODUCTS).flat()));
  expect(['postgresql', 'shop', 'raft'].map(kindOfSystem)).toEqual([
    'SQL databases',
    'Other products',
    'Reference protocols',
  ]);
  expect(
    Object.fromEntries((await allFaults()).map((fault) => [fault.name, kindOfFault(fault)])),
  ).toMatchObject({
    partition: 'Network',
    kill: 'Processes',
    'power-failure': 'Disks',
    clock: 'Clocks',
    'oom-kill': 'Resource limits',
    upgrade: 'Administration',
    membership: 'Administration',
    'shifting-members': 'Multi-step scenarios',
  });
});

test('`labrys doctor` counts the faults that work, and names only those that do not', () => {
  const works = { works: true, detail: '' };
  const fails = (lacks: string) => ({ works: false, lacks, detail: '' });
  const text = describeFindings({
    runtimes: {
      docker: [{ what: 'engine', works: false, detail: 'not running', hint: 'Start it.' }],
      local: [{ what: 'shaping', capability: 'shape', works: false, detail: 'no compiler' }],
      vm: [{ what: 'QEMU', works: true, detail: '7.2' }],
    },
    faults: {
      docker: { kill: fails('engine'), slow: fails('engine'), lossy: fails('engine') },
      local: { kill: works, slow: fails('shaping'), lossy: fails('shaping') },
      vm: { kill: works, slow: works, lossy: works },
    },
    leftovers: [],
    unseen: [],
  });
  expect(stripVTControlCharacters(text)).toBe(`local: ready, with 1 of 3 faults
  ✗ shaping: no compiler
  ✗ slow, lossy: unavailable because the check “shaping” failed

vm: ready, with all 3 faults
  ✓ QEMU: 7.2

docker: not available
  ✗ engine: not running
      Start it.
`);
});
