import { readJsonl, type Operation, type Operations } from 'knossos-js';
import type { Call, Connection } from '../../client.ts';
import { seeded } from '../../random.ts';
import type { Phase } from '../../record/plan.ts';
import { memoryRecorder } from '../../record/recorder.ts';
import type { Node } from '../../runtime.ts';
import type { Time } from '../../time.ts';
import type { OperationGenerator } from '../../workload.ts';
import { Load, type LoadRequest } from '../load/load.ts';
import { Triggers } from '../faults/triggers.ts';
import { SuspectNodes } from '../load/suspect-nodes.ts';
import { SteadyState } from '../ending/steady-state.ts';
import { virtualTime } from './virtual-time.ts';

/** The objects through which a test can interact with a {@link Load} while it runs. */
export interface ScriptContext {
  readonly load: Load;
  readonly time: Time;
  readonly suspects: SuspectNodes;
  readonly nodes: readonly Node[];
}

export interface Script extends Partial<LoadRequest> {
  /** Creates the operation generator for a phase. */
  readonly source: (phase: Phase) => OperationGenerator<Operations>;
  /**
   * Performs every `read` and `write` of the clients, 1 ms after its invocation. By default, operations return `null`.
   */
  readonly perform?: (f: string, call: Call, connection: Connection) => unknown;
  /** The phases to run. The default is a single main phase of one second, in which 100 operations arrive. */
  readonly phases?: readonly Phase[];
  /** A function that is called before the first phase begins. */
  readonly prepare?: (scene: ScriptContext) => void;
  readonly signal?: AbortSignal;
}

export interface Played {
  readonly load: Load;
  readonly operations: readonly Operation[];
  /** The contents of `history.jsonl`. */
  readonly text: string;
}

/**
 * Runs a {@link Load} on its own, in virtual time. By default, it has six clients on three nodes and a deadline of 100
 * ms.
 */
export async function play(script: Script): Promise<Played> {
  const { source, perform, prepare, signal = new AbortController().signal } = script;
  const { phases = [{ name: 'main', perSecond: 100, seconds: 1, faultsAllowed: true }] } = script;
  const time = virtualTime();
  const recorder = memoryRecorder(time);
  const suspects = new SuspectNodes(time);
  const nodes = ['n1', 'n2', 'n3'].map((name) => ({ name }) as Node);
  const open = async (connection: Connection) => {
    const method = (f: string) => async (call: Call) => {
      await time.sleep(1);
      return (await perform?.(f, call, connection)) ?? null;
    };
    return { read: method('read'), write: method('write') };
  };
  const load = new Load(
    {
      binding: { workload: 'register', open },
      settings: { options: {}, bug: undefined, runtime: 'sim' },
      time,
      nodes,
      recorder,
      suspects,
      clients: 6,
      deadlineMs: 100,
      openTimeoutMs: 100,
      reads: new Set(['read']),
      ignoreLateAnswers: new Set(),
      hadFaults: () => true,
      steady: new SteadyState({ hadFaults: () => true, healedAt: () => -Infinity }),
      mayAnswerAtOnce: true,
      random: seeded(1),
      triggers: new Triggers(time),
      log: () => {},
      ...script,
    },
    () => {},
  );
  await time.run(async () => {
    await time.sleep(0);
    prepare?.({ load, time, suspects, nodes });
    for (const phase of phases) await load.run(phase, source(phase), signal);
    await load.close();
  });
  const text = recorder.text();
  return { load, text, operations: [...readJsonl(text).history] };
}

export const msOf = (ns: number): number => Math.round(ns / 1e6);

/** Returns a promise that never settles, to simulate a response that never arrives. */
export const never = (): Promise<never> => new Promise(() => {});
