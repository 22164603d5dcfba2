import { readJsonl, type HistoryEvent, type Mark } from 'knossos-js';
import type { Plan, ScheduledFault } from '../../record/plan.ts';
import { memoryRecorder, type Recorder } from '../../record/recorder.ts';
import type { System } from '../../system.ts';
import type { Time } from '../../time.ts';
import { drive } from '../drive.ts';
import * as faults from './faults.ts';
import { anyRegisters, registerCluster, type Misbehaviour } from './register-cluster.ts';
import { virtualTime } from './virtual-time.ts';
import type { DriveRequest, DriveSummary } from '../request.ts';
import { traitsOf } from '../../traits.ts';

export const basePlan: Plan = {
  format: 'labrys/plan@3',
  run: 'a-run',
  seed: 1,
  system: 'perfect-register',
  name: 'perfect-register',
  options: {},
  workload: { name: 'register', options: {} },
  runtime: 'sim',
  nodes: ['n1', 'n2', 'n3'],
  clients: 6,
  phases: [
    { name: 'main', perSecond: 100, seconds: 10, faultsAllowed: true },
    { name: 'final', seconds: 5, faultsAllowed: false },
  ],
  quorum: 'mix',
  faults: [],
  requires: { okOperations: 0, faultsConfirmed: true },
  deadlineMs: 500,
  check: { seconds: 1, memoryBytes: 1 },
  reproduce: 'again',
  versions: {},
};

/**
 * A plan without the final phase. Tests use it because that phase may replace all processes and sessions, and move them
 * to other nodes.
 */
export const withoutFinalPhase = { phases: basePlan.phases.slice(0, 1) };

/** The phases of {@link basePlan} at a tenth of the rate, for tests that wait for minutes of virtual time. */
export const sparse: Pick<Plan, 'phases'> = {
  phases: basePlan.phases.map((phase) => (phase.name === 'main' ? { ...phase, perSecond: 10 } : phase)),
};

export const scheduled = (
  number: number,
  fault: string,
  atMs: number,
  durationMs: number,
): ScheduledFault => ({
  number,
  fault,
  variant: fault === 'kill' ? 'one' : fault === 'isolate' ? 'one' : 'once',
  atMs,
  durationMs,
});

interface Driven {
  readonly summary: DriveSummary;
  readonly text: string;
  readonly did: readonly string[];
  readonly log: readonly Readonly<Record<string, unknown>>[];
  readonly history: ReturnType<typeof readJsonl>['history'];
  readonly annotations: readonly Mark[];
}

type More = Partial<Omit<DriveRequest, 'plan' | 'recorder'>> & {
  misbehaviour?: Misbehaviour;
  system?: System;
  systemFrom?: (system: System) => System;
  recorder?: (recorder: Recorder) => Recorder;
  prepare?: (time: Time) => void;
  lost?: AbortSignal;
  delays?: DriveRequest['cluster']['delays'];
};

/** Runs the driver with a plan against a {@link registerCluster}, in virtual time. */
export async function driven(
  plan: Partial<Plan> = {},
  { misbehaviour, systemFrom, recorder: wrap, prepare, lost, delays, ...more }: More = {},
): Promise<Driven> {
  const time = virtualTime();
  const whole = { ...basePlan, ...plan };
  const world = registerCluster(time, whole.nodes, whole.seed, misbehaviour);
  const memory = memoryRecorder(time);
  const log: Readonly<Record<string, unknown>>[] = [];
  prepare?.(time);
  const summary = await time.run(() =>
    drive({
      plan: whole,
      system: systemFrom?.(world.system) ?? world.system,
      settings: { options: {}, bug: undefined, runtime: 'sim' },
      traits: traitsOf(whole.runtime, {}),
      workload: anyRegisters,
      faults: Object.values(faults),
      cluster: { ...world.cluster, ...(lost && { lost }), ...(delays && { delays }) },
      time,
      recorder: wrap ? wrap(memory) : memory,
      log: (line) => void log.push(line),
      signal: new AbortController().signal,
      ...more,
    }),
  );
  const { marks: annotations, ...read } = readJsonl(memory.text());
  return { summary, did: world.did, log, text: memory.text(), ...read, annotations };
}

export const ms = (ns: number): number => Math.round(ns / 1e6);
export const eventsIn = (text: string): readonly HistoryEvent[] =>
  text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as HistoryEvent);
export const severalFaults: readonly ScheduledFault[] = [
  scheduled(0, 'kill', 1000, 2000),
  scheduled(1, 'isolate', 1500, 2500),
  scheduled(2, 'kill', 5000, 700),
  scheduled(3, 'isolate', 6000, 1000),
];

export const violationsIn = (annotations: readonly Mark[]): string[] =>
  annotations.filter(({ name }) => name === 'violation').map(({ what }) => what);
