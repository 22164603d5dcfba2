import type { Config } from '../config.ts';
import { type Diagnosis, type Leftover } from '../runtime.ts';
import { allFaults, supportOf, type Support } from '../plan/fault-support.ts';
import { allMaintenance, allRuntimes } from '../plan/select-runtime.ts';
import { waitingFor } from '../support/waiting.ts';
import { findLeftovers } from './clean.ts';

/** Maps the name of each fault to whether it is supported. */
export type Faults = Readonly<Record<string, Support>>;

export interface Findings {
  /** The results of the prerequisite checks, keyed by runtime. */
  readonly runtimes: Readonly<Record<string, readonly Diagnosis[]>>;
  /** The support for each fault, keyed by runtime. */
  readonly faults: Readonly<Record<string, Faults>>;
  readonly leftovers: readonly Pick<Leftover, 'what' | 'run' | 'inUse'>[];
  /** The runtimes whose leftovers could not be listed, with the reason. */
  readonly unseen: readonly string[];
}

/** Tests which runtimes and faults work on this machine, and on the machines in the configuration. */
export async function diagnose(config: Config): Promise<Findings> {
  const runtimes: Record<string, readonly Diagnosis[]> = {};
  for (const { name, maintenance } of await allMaintenance(config)) {
    using _ = waitingFor(`the checks of the runtime ${name}`);
    runtimes[name] = await maintenance.diagnose();
  }
  const faults = await supportByRuntime(runtimes, config);
  const { found, unseen } = await findLeftovers(config);
  return { runtimes, faults, leftovers: found.map(({ what, run, inUse }) => ({ what, run, inUse })), unseen };
}

/** Uses the diagnoses to determine which faults each runtime supports. */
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
