/** Chooses the loads that make a violation more frequent. */
import type { TestOptions } from '../../plan/test-options.ts';
import type { Plan } from '../../record/plan.ts';
import type { Counterexample } from '../../record/result.ts';

/**
 * A dense load multiplies the rate, the clients and the weight of reads by these factors. A write blocks its client at an
 * isolated node, so the rate of writes per client must not grow, or no client would be left to read there.
 */
const FACTOR = { rate: 4, clients: 3, reads: 8 };
/** Clients are not added beyond this number, because databases limit their connections. */
const MOST_CLIENTS = 60;
/** The greatest rate that `--rate` accepts. */
const MOST_RATE = 1e6;

type Load = Pick<TestOptions, 'rate' | 'clients' | 'with'>;

export interface OriginalLoad {
  readonly options: TestOptions;
  readonly plan: Pick<Plan, 'phases' | 'clients' | 'workload'>;
  readonly workload: {
    readonly name: string;
    readonly reads?: readonly string[] | undefined;
    readonly variations?: Readonly<Record<string, readonly unknown[] | undefined>> | undefined;
  };
  /** The names of all operations in the history. */
  readonly names: readonly string[];
  readonly counterexample: Pick<Counterexample, 'operations' | 'anomaly'> | undefined;
  /** The rate of a test that does not specify one. The tests of a swarm are often much lighter. */
  readonly usualRate: number;
}

/**
 * Returns two loads under which an operation is more likely to fall into a short window. The `focused` load has more
 * clients, so that some are free while others wait for a failed node, and a mix that resembles the counterexample. The
 * `dense` load also has a higher rate, most of which goes to reads if a read went wrong.
 */
export function loadsFor(request: OriginalLoad): { readonly focused: Load; readonly dense: Load } {
  const { options, plan, usualRate } = request;
  const loadWith = (readFactor: number): Load => {
    const mix = { ...options.with, ...mixFor(request, readFactor) };
    return {
      clients: Math.max(plan.clients, Math.min(MOST_CLIENTS, FACTOR.clients * plan.clients)),
      ...(Object.keys(mix).length > 0 && { with: mix }),
    };
  };
  const [focused, dense] = [loadWith(1), loadWith(FACTOR.reads)];
  const rate = plan.phases[0]?.perSecond;
  if (rate === undefined) return { focused, dense };
  return { focused, dense: { ...dense, rate: Math.min(MOST_RATE, Math.max(usualRate, FACTOR.rate * rate)) } };
}

/**
 * Returns the workload's options that concentrate the load on the counterexample. The values come from the workload's
 * `variations`, which are known to leave its guarantees unchanged. An option that is named after an operation is that
 * operation's frequency. One that is called `keys`, or is the plural of the workload's name, is the number of objects.
 *
 * @param readFactor multiplies the frequency of the operation that went wrong, if that is a read and its frequency is a
 * weight rather than a fraction
 */
function mixFor(
  { plan, workload, names, counterexample }: OriginalLoad,
  readFactor: number,
): Record<string, number> {
  const { operations = [], anomaly } = counterexample ?? {};
  const wrong = operations.find(({ id }) => id === anomaly?.impossible) ?? operations.at(-1);
  const mix: Record<string, number> = {};
  for (const [name, variations = []] of Object.entries(workload.variations ?? {})) {
    const given = plan.workload.options[name];
    if (typeof given !== 'number' || wrong === undefined) continue;
    const values = [given, ...variations.filter((value) => typeof value === 'number')];
    const [least, most] = [Math.min(...values), Math.max(...values)];
    const isUnused = names.includes(name) && operations.every(({ f }) => f !== name);
    const isCount = name === 'keys' || name === `${workload.name}s`;
    const factor = most > 1 && workload.reads?.includes(name) ? readFactor : 1;
    const value = name === wrong.f ? factor * most : isUnused || isCount ? least : given;
    if (value !== given) mix[name] = value;
  }
  return mix;
}
