import { mkdirSync } from 'node:fs';
import { readJsonl, type History, type Mark, type Verdict } from 'knossos-js';
import { ClientError } from '../errors.ts';
import { drive } from '../drive/drive.ts';
import { memoryRecorder } from '../record/recorder.ts';
import { surveyFile } from '../judge/survey.ts';
import { registerRun } from '../provision/run-registry.ts';
import { checkLogs } from './check-logs.ts';
import type { PreparedTest } from './prepare.ts';

export interface SimulatedRun {
  readonly history: History;
  readonly marks: readonly Mark[];
  readonly verdicts: readonly Verdict[];
  /** The contents of `history.jsonl`. */
  readonly text: string;
}

const checkMs = 20_000;

/** Whether a check of the history, or one during the run, has found a violation. */
export function hasViolation({ history, marks, verdicts }: SimulatedRun): boolean {
  return verdicts.some(({ valid }) => valid === false) || surveyFile(history, marks).violations.length > 0;
}

/**
 * Run a simulated test and check it, in this thread and without a report. The history is that of `labrys test`.
 *
 * @param folder for the output and messages of the nodes. Default: one that is removed at the end, or by `labrys clean`.
 */
export async function simulateTest(prepared: PreparedTest, folder?: string): Promise<SimulatedRun> {
  if (folder === undefined) {
    await using registration = await registerRun({ run: prepared.plan.run, folders: [] });
    return await simulateTest(prepared, registration.folder);
  }
  const { plan, system, workload, settings, environment, faults } = prepared;
  const { time, runtime } = environment;
  mkdirSync(folder, { recursive: true });
  const recorder = memoryRecorder(time);
  const { signal } = new AbortController();
  const log = (): void => {};
  await environment.run(async () => {
    const { run, nodes } = plan;
    await using cluster = await runtime.provision(
      {
        run,
        folder,
        nodes,
        ports: system.ports,
        recipe: (self, members) => system.recipe(self, members, settings),
        log,
      },
      signal,
    );
    const request = { plan, system, settings, workload, faults: [...faults.values()], cluster, time };
    const { failure } = await drive({ ...request, recorder, log, signal });
    if (failure instanceof ClientError) throw failure;
    if (failure !== undefined) recorder.mark('failed', failure.message);
  });
  await checkLogs(prepared, folder, recorder);
  const text = recorder.text();
  const { history, marks } = readJsonl(text);
  const now = (): number => performance.now();
  const verdicts: Verdict[] = [];
  for (const checker of workload.checkers(plan.workload.options))
    verdicts.push(
      await checker.check(history, {
        now,
        deadline: now() + checkMs,
        memoryBytes: 2 ** 29,
        nodes: plan.nodes,
      }),
    );
  return { history, marks, verdicts, text };
}
