/**
 * `npm run platforms -- [NAME...]` tests Labrys on each platform, or only on those that are named, and updates
 * docs/results/platforms.md. `--only CHECK` repeats one check of engines that already have a row. The command exits
 * with code 1 if a check fails, and then keeps the files of the runs.
 */
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { agentImage } from '../../harness/provision/docker/agent/agent.ts';
import { connect } from '../../harness/provision/docker/engine/engine.ts';
import { ensureImage } from '../../harness/provision/docker/image/image.ts';
import { platformsPage, recordedPlatforms, RECORDS, type PlatformRun } from '../reference/platforms-page.ts';
import { checkEngine, engineChecks } from './engine-checks.ts';
import { platforms, whyNoSecondSystem, type Platform } from './engines.ts';
import { checkNewestKernel, type PlatformResult } from './kernel.ts';
import { checkRestrictedNamespaces } from './restricted-namespaces.ts';

type Row = Pick<Platform, 'about' | 'imitation'> & {
  readonly run: () => Promise<Pick<PlatformRun, 'version' | 'results'>>;
};

const onKernel = (check: typeof checkRestrictedNamespaces) => async () => {
  const { kernel, results } = await check();
  results.forEach(print);
  return { version: `Linux ${/^[\d.]+/.exec(kernel)?.[0]}`, results };
};

const {
  values: { only },
  positionals,
} = parseArgs({ options: { only: { type: 'string' } }, allowPositionals: true });

const rows: Readonly<Record<string, Row>> = {
  ...Object.fromEntries(
    Object.entries<Platform>(platforms).map(([name, one]) => [name, { ...one, run: () => onEngine(one) }]),
  ),
  kernel: { about: 'The newest kernel of Debian, in QEMU', run: onKernel(checkNewestKernel) },
  restricted: {
    about: 'Restricted user namespaces, as on Ubuntu 24.04',
    imitation: 'An ordinary user’s system calls fail in the ways in which each restriction makes them fail.',
    run: onKernel(checkRestrictedNamespaces),
  },
};

async function onEngine({ open }: Platform): ReturnType<Row['run']> {
  const missing = whyNoSecondSystem();
  if (missing) throw new Error(missing);
  await ensureImage((await connect()).docker, agentImage(), () => {}, new AbortController().signal);
  const folder = mkdtempSync(join(tmpdir(), 'labrys-platform-'));
  chmodSync(folder, 0o777);
  const results: PlatformResult[] = [];
  await using place = await open(folder);
  for (const what of engineChecks.filter((one) => one === (only ?? one))) {
    const failure = await checkEngine(what, place, folder).catch((error: Error) => error);
    results.push(print({ what, works: !failure, ...(failure && { detail: failure.message }) }));
  }
  if (results.every(({ works }) => works)) rmSync(folder, { recursive: true });
  else console.log(`  The runs are in ${folder}.`);
  return { version: place.engine.replace(/\+.*/, ''), results };
}

function print(result: PlatformResult): PlatformResult {
  console.log(result.works ? `  ✓ ${result.what}` : `  ✗ ${result.what}: ${result.detail}`);
  return result;
}

const names = Object.keys(rows);
const asked = positionals.length > 0 ? positionals : names;
if (!asked.every((name) => names.includes(name))) {
  console.error(`The platforms are: ${names.join(', ')}`);
  process.exit(64);
}
for (const name of asked) {
  const { about, imitation, run } = rows[name] as Row;
  console.log(`${name}: ${about}`);
  const found = await run().catch((error: Error) =>
    console.log(`  It cannot be tested here: ${error.message}`),
  );
  if (!found?.results.every(({ works }) => works)) process.exitCode = 1;
  if (!found) continue;
  const earlier =
    only === undefined ? [] : (recordedPlatforms().find((one) => one.name === name)?.results ?? []);
  const results = [
    ...new Map([...earlier, ...found.results].map(({ what, works }) => [what, { what, works }])).values(),
  ];
  const day = new Date().toISOString().slice(0, 10);
  const all = [
    ...recordedPlatforms().filter((one) => one.name !== name),
    { name, about, imitation, version: found.version, day, results },
  ].toSorted((a, b) => names.indexOf(a.name) - names.indexOf(b.name));
  writeFileSync(RECORDS, all.map((one) => `${JSON.stringify(one)}\n`).join(''));
  writeFileSync(new URL('platforms.md', RECORDS), platformsPage(all));
}
