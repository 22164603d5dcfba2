import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { checkProperties } from '../judge/properties.ts';
import { readHistory } from '../judge/read-history.ts';
import type { PreparedTest } from '../plan/prepare.ts';
import { memoryRecorder } from '../record/recorder.ts';
import { propertyCounts } from '../report/lead-up.ts';
import { writeOutput } from '../simulation/output.ts';
import { realTime } from '../support/time-real.ts';
import type { System } from '../system.ts';
import { checkLogs } from './check-logs.ts';

/**
 * Judges a run in which n1 printed the given lines. The first line was printed before the workload started, and the
 * others while it was running.
 */
async function judged(rarePaths: System['rarePaths'], ...lines: string[]) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-rare-'));
  const output = lines.map((line, at) => ({ at, stream: 'stderr' as const, text: `${line}\n` }));
  writeOutput(folder.path, 'n1', output);
  const recorder = memoryRecorder(realTime());
  const plan = { nodes: ['n1', 'n2'], workload: { name: 'set' } };
  const prepared = { system: { rarePaths }, settings: { options: { log: 'on' } }, plan };
  await checkLogs(prepared as unknown as PreparedTest, folder.path, recorder);
  const { history, annotations } = readHistory(recorder.bytes());
  const { results = [], checked, findings } = checkProperties(history, annotations) ?? {};
  // Rare paths never affect the verdict.
  expect([checked, findings]).toEqual([undefined, []]);
  return results.map((result) => `${result.name}: ${propertyCounts(result, true)}`);
}

test('rare paths count the matching lines that were printed during the load', async () => {
  const paths = { installed: /snapshot/g, elected: /leader/ };
  expect(await judged(paths, 'first leader', 'snapshot 1', 'snapshot 2', 'other')).toEqual([
    'installed: occurred 2 times',
    'elected: never occurred',
  ]);
});

test('rare paths can depend on the options and the workload', async () => {
  const paths: System['rarePaths'] = ({ log }, workload) => ({ [`${log} ${workload}`]: /x/ });
  expect(await judged(paths, 'start', 'x')).toEqual(['on set: occurred 1 time']);
});

test('an incomplete log does not prove that a path never occurred', async () => {
  expect(await judged({ kept: /a/, lost: /z/ }, 'start', 'a', '\0\0\0b')).toEqual([
    'kept: occurred 1 time',
    'lost: not seen, but the logs are incomplete',
  ]);
});
