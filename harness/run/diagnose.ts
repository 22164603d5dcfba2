import type { Config } from '../config.ts';
import { type Diagnosis, type Leftover } from '../runtime.ts';
import { allFaults, supportOf, type Support } from '../plan/fault-support.ts';
import { allMaintenance, allRuntimes } from '../plan/select-runtime.ts';
import { findLeftovers } from './clean.ts';

/** Whether each fault is supported, by its name. */
export type Faults = Readonly<Record<string, Support>>;

export interface Findings {
  /** What was tried out, by runtime. */
  readonly runtimes: Readonly<Record<string, readonly Diagnosis[]>>;
  /** By runtime. */
  readonly faults: Readonly<Record<string, Faults>>;
  readonly leftovers: readonly Pick<Leftover, 'what' | 'run' | 'inUse'>[];
  /** The runtimes whose leftovers could not be listed, with the reason. */
  readonly unseen: readonly string[];
}

/** Try out what this machine, and the machines of the configuration, support. */
export async function diagnose(config: Config): Promise<Findings> {
  const runtimes: Record<string, readonly Diagnosis[]> = {};
  for (const { name, maintenance } of await allMaintenance(config))
    runtimes[name] = await maintenance.diagnose();
  const faults = await supportByRuntime(runtimes, config);
  const { found, unseen } = await findLeftovers(config);
  return { runtimes, faults, leftovers: found.map(({ what, run, inUse }) => ({ what, run, inUse })), unseen };
}

/** For each runtime and fault, whether it is supported according to the diagnoses. */
async function supportByRuntime(
  tried: Readonly<Record<string, readonly Diagnosis[]>>,
  config: Config,
): Promise<Readonly<Record<string, Faults>>> {
  const faults = await allFaults();
  const on = (await allRuntimes(config)).map((runtime) => [
    runtime.name,
    Object.fromEntries(faults.map((fault) => [fault.name, supportOf(fault, runtime, tried[runtime.name])])),
  ]);
  return Object.fromEntries(on) as Record<string, Faults>;
}
