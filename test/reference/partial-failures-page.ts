/** Generates the table in docs/results/partial-failures.md from the recorded runs. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The options with which each system is measured. */
export const SYSTEMS: Readonly<Record<string, string>> = {
  etcd: '-w register',
  zookeeper: '-w register --runtime docker --option version=3.9.6',
  nats: '-w register --option version=2.15.1',
  consul: '-w register',
  mongodb: '-w register',
  patroni: '-w register --runtime docker --option version=4.1.5',
};

/** The variants of progress/failure.ts, each with its description. */
export const FAILURES: Readonly<Record<string, string>> = {
  isolated: 'The leader is cut off',
  deaf: 'It cannot receive',
  mute: 'It cannot send',
  'one-link': 'It reaches one of two followers',
  'last-link': 'It reaches one of four, and another is cut off',
  'hung-disk': 'Its syncs hang',
  'deaf-follower': 'A follower cannot receive',
};

export interface FailureRun {
  readonly system: string;
  readonly failure: string;
  readonly version: string;
  readonly outcome: 'served' | 'stalled' | 'left behind';
  readonly seconds: number;
  /** The description of the check in the history. */
  readonly what: string;
}

export const failureRunsFile = join(import.meta.dirname, '../../docs/results/partial-failures.jsonl');

export const failureRuns = (): readonly FailureRun[] =>
  readFileSync(failureRunsFile, 'utf8')
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line) as FailureRun);

/** Replaces the table in the text of the page. */
export function withFailureTable(page: string, runs = failureRuns()): string {
  const systems = Object.keys(SYSTEMS);
  const cell = (system: string, failure: string): string => {
    const run = runs.find((one) => one.system === system && one.failure === failure);
    return run === undefined
      ? '–'
      : run.outcome === 'served'
        ? `${run.seconds.toFixed(1)} s`
        : `**${run.outcome}**`;
  };
  const rows = [
    [
      'failure',
      ...systems.map((name) => `${name} ${runs.find(({ system }) => system === name)?.version ?? ''}`),
    ],
    ['---', ...systems.map(() => '--:')],
    ...Object.entries(FAILURES).map(([failure, about]) => [
      about,
      ...systems.map((name) => cell(name, failure)),
    ]),
  ];
  return page.replace(/(^\|.*\n)+/m, rows.map((row) => `| ${row.join(' | ')} |\n`).join(''));
}
