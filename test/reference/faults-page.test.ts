import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { allFaults, supportOf } from '../../harness/plan/fault-support.ts';
import { allRuntimes } from '../../harness/plan/select-runtime.ts';
import { costsPage, measured, page } from './faults-page.ts';

const faults = await allFaults();
const all = await allRuntimes();

test('the reference page of faults is up to date; `npm run docs` writes it', async () => {
  const file = new URL('../../docs/reference/faults.md', import.meta.url);
  expect(readFileSync(file, 'utf8')).toBe(page(faults, all));
});

test('the page of fault costs is up to date; `npm run docs` writes it', () => {
  const file = new URL('../../docs/results/fault-costs.md', import.meta.url);
  expect(readFileSync(file, 'utf8')).toBe(costsPage(faults, measured));
});

test('every fault is supported by a runtime, and documents its probe and its mechanisms', () => {
  for (const fault of faults) {
    expect(fault.confirmedBy, fault.name).toMatch(/^[^\n|]{10,100}$/);
    const supported = all.map((runtime) => supportOf(fault, runtime));
    expect(
      supported.some(({ works }) => works),
      fault.name,
    ).toBe(true);
    for (const { detail } of supported) expect(detail, fault.name).not.toBe('');
  }
});

test('a failed diagnosis disables only the faults that need the capability', () => {
  const [slow, kill] = ['slow', 'kill'].map((name) => faults.find((fault) => fault.name === name));
  const [local] = all;
  if (!slow || !kill || !local) throw new Error('missing fault or runtime');
  const diagnoses = [
    {
      what: 'shaping links',
      capability: 'shape',
      works: false,
      detail: 'no C compiler',
      hint: 'Install one',
    },
  ] as const;
  expect(supportOf(slow, local, diagnoses)).toEqual({
    works: false,
    lacks: 'shaping links',
    detail: 'shaping links: no C compiler. Install one',
  });
  expect(supportOf(kill, local, diagnoses).works).toBe(true);
  const nothing = [{ what: 'namespaces for nodes', works: false, detail: 'unshare: EPERM' }] as const;
  expect(supportOf(kill, local, nothing).works).toBe(false);
});
