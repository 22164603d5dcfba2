import { isScenario } from '../fault.ts';
import type { ScheduledFault } from '../record/plan.ts';
import { logUniform, type Random } from '../random.ts';

/** A fault that the schedule may use. */
export interface PossibleFault {
  readonly name: string;
  readonly variants: readonly string[];
  /** The only variant to use, if `--nemesis` specified one. */
  readonly variant?: string;
  /** True if the fault kills nodes, which then restart with only their durable writes. */
  readonly killsNodes?: boolean;
  /** Whether the affected nodes are unreachable for other nodes while the fault is active. The default is true. */
  readonly disablesNodes?: boolean;
  /** True if the fault is not a scenario, and does nothing but block links. */
  readonly onlyCuts?: boolean;
  /** True if the fault is not a scenario, and does nothing but kill nodes. */
  readonly onlyKills?: boolean;
  /**
   * How long the injection takes, in milliseconds, if the fault is a scenario. It is used instead of a random duration.
   */
  readonly injectionMs?: number;
  /** True if the scenario can run back to back without a healthy cluster. See {@link Fault.continuous}. */
  readonly continuous?: true;
  /** See {@link Fault.forApplications}. */
  readonly forApplications?: true;
  /** See {@link Fault.minDurationMs}. */
  readonly minDurationMs?: number;
}

const windowMs = 5_000;
const mixGapsMs = [300, 1000, 3000] as const;
const mixDurationsMs = [80, 500, 3000] as const;
/**
 * The maximum number of simultaneous faults. With more, too little of the cluster would be working for any bug to
 * surface.
 */
const maxActive = 3;
/** The pause after a scenario, during which the system elects a leader and serves clients. */
const recoveryMs = 600;
/** The minimum duration of a fault. A shorter fault would end before a probe could confirm it. */
const minDurationMs = 20;
/** With at least this many kinds of fault, {@link scheduleInTurn} uses every kind once before it repeats any. */
export const MANY_KINDS = 4;

/**
 * Schedules the faults of a main phase that lasts `ms` milliseconds. The phase is divided into windows of about 5 s.
 *
 * ```
 *  quiet │ mix: kill, frequent, short │ scenarios │ mix: partition and pause, long │ scenarios │ quiet
 *        └ up to three faults at once └ one at a time                          clients continue ┘
 * ```
 *
 * A *mix* is a random selection of faults, together with their frequency and duration. Many different mixes find more
 * bugs than one average mix ("swarm testing", Groce et al., 2012).
 *
 * Some bugs need faults in a particular order, which occurs too rarely in mixes. *Scenarios* provide such orders (see
 * nemesis/scenarios/). If a run has both mixes and scenarios, their windows alternate.
 *
 * @param electionMs how long the system may take to replace a leader. If it is omitted, the system does so within 200
 * ms.
 */
export function scheduleFaults(
  possible: readonly PossibleFault[],
  ms: number,
  random: Random,
  hasLeader = false,
  electionMs?: number,
): readonly ScheduledFault[] {
  if (possible.length === 0) return [];
  const isFilled = electionMs === undefined && possible.every(({ continuous }) => continuous);
  const begin = Math.min(isFilled ? 300 : 3000, ms * 0.15);
  const end = ms - Math.min(isFilled ? 2000 : 5000, ms * 0.25);
  const faults = hasLeader ? possible : possible.map(withoutLeaderVariant);
  const beginningAt = (from: number): readonly Entry[] =>
    fillWindows(faults, { from, until: end }, random, electionMs !== undefined);
  let entries = beginningAt(begin);
  const leastMs = electionMs === undefined ? Infinity : Math.min(electionMs, (end - begin) / 2);
  if (electionMs !== undefined) {
    const failover = missingFailover(faults, entries, leastMs, random, hasLeader);
    if (failover !== undefined)
      entries = [{ ...failover, atMs: Math.round(begin) }, ...beginningAt(begin + 1.1 * failover.durationMs)];
  }
  const aims = random.fork('aims');
  // Some faults wait for an event, such as a message, before they strike. The first fault never does, so that even a
  // short run has a fault.
  return entries.map((entry, number) => ({
    number,
    ...(number > 0 ? aimed(entry, faults, aims, leastMs) : entry),
  }));
}

/**
 * Schedules one fault after another, as Jepsen and Maelstrom do. Each fault and each pause lasts between 0.5 and 1.5
 * times `intervalMs`. Even a short run includes a fault, with a pause before and after it. If there are at least
 * {@link MANY_KINDS} kinds, no kind is repeated until all have been used, because a short run would otherwise miss
 * some.
 */
export function scheduleInTurn(
  possible: readonly PossibleFault[],
  ms: number,
  intervalMs: number,
  random: Random,
  hasLeader = false,
): readonly ScheduledFault[] {
  const faults = hasLeader ? possible : possible.map(withoutLeaderVariant);
  const period = (): number => Math.max(minDurationMs, Math.round(intervalMs * (0.5 + random.fraction())));
  const end = Math.round(ms - Math.min(1000, ms * 0.1));
  const schedule: ScheduledFault[] = [];
  const round: PossibleFault[] = [];
  for (let atMs = Math.min(period(), Math.round(ms / 4)); faults.length > 0 && atMs + minDurationMs <= end;) {
    if (round.length === 0 && faults.length >= MANY_KINDS) round.push(...random.shuffle(faults));
    const fault = round.shift() ?? random.pick(faults);
    const durationMs = Math.min(
      fault.injectionMs ?? Math.max(period(), fault.minDurationMs ?? 0),
      end - atMs,
    );
    const variant = randomVariant(fault, random);
    schedule.push({ number: schedule.length, fault: fault.name, variant, atMs, durationMs, exclusive: true });
    atMs += durationMs + period();
  }
  return schedule;
}

/**
 * Decides at random whether a fault waits for a trigger event, such as a message. About half of the faults do, but
 * scenarios never do. A waiting fault usually hits the node at which the event occurs, provided that it can target a
 * single node.
 */
function aimed(entry: Entry, faults: readonly PossibleFault[], random: Random, leastLongMs: number): Entry {
  // A long fault does not wait for an event, which could change its target. Its purpose is to provoke a reaction, such
  // as a failover.
  if (entry.exclusive || entry.durationMs >= leastLongMs || random.fraction() < 0.5) return entry;
  const canHitOne = faults.some(
    ({ name, variant, variants }) =>
      name === entry.fault && variant === undefined && variants.includes('one'),
  );
  return { ...entry, aimed: true, ...(canHitOne && random.fraction() < 0.7 && { variant: 'one' }) };
}

/**
 * Returns a fault that forces a failover, unless the schedule already has such a fault. Real products take seconds to
 * notice that a node has failed, so in many short runs every fault would be over before a failover began.
 *
 * The returned fault goes at the start of the run. It lasts `leastMs`, and targets the leader if possible. It is never
 * a kill, because kills find more bugs when they are short and frequent.
 */
function missingFailover(
  possible: readonly PossibleFault[],
  schedule: readonly Entry[],
  leastMs: number,
  random: Random,
  hasLeader: boolean,
): Omit<Entry, 'atMs'> | undefined {
  const disabling = possible.filter(
    (fault) => fault.disablesNodes !== false && !fault.killsNodes && !isScenario(fault),
  );
  const atLeader = disabling.filter(
    ({ variant, variants }) => hasLeader && (variant ?? 'leader') === 'leader' && variants.includes('leader'),
  );
  const faults = atLeader.length > 0 ? atLeader : disabling;
  const isLong = ({ fault, variant, durationMs }: Entry): boolean =>
    durationMs >= leastMs &&
    faults.some(({ name }) => name === fault) &&
    (atLeader.length === 0 || variant === 'leader');
  if (faults.length === 0 || schedule.some(isLong)) return undefined;
  const { name, variant, variants } = random.pick(faults);
  return {
    fault: name,
    variant: atLeader.length > 0 ? 'leader' : (variant ?? random.pick(variants)),
    durationMs: Math.round(leastMs),
  };
}

type Entry = Omit<ScheduledFault, 'number'>;

/** A time interval within the main phase, in milliseconds since the phase began. */
interface Period {
  readonly from: number;
  readonly until: number;
}

function fillWindows(
  possible: readonly PossibleFault[],
  { from: begin, until: end }: Period,
  random: Random,
  isSlow: boolean,
): readonly Entry[] {
  const [scenarios, faults] = [possible.filter(isScenario), possible.filter((fault) => !isScenario(fault))];
  const schedule: Entry[] = [];
  const addScenarios = scenariosInTurn(scenarios, schedule, random, isSlow);
  if (faults.length === 0) {
    addScenarios({ from: begin, until: end });
    return schedule;
  }
  const hasScenarios = scenarios.length > 0;
  const rounds = Math.max(1, Math.round((end - begin) / (hasScenarios ? 2 * windowMs : windowMs)));
  const length = (end - begin) / rounds;
  for (let round = 0; round < rounds; round++) {
    const from = begin + round * length;
    const until = from + (hasScenarios ? length / 2 : length);
    // If the run has scenarios, heal this mix of faults by `until`, because the scenario that follows needs a healthy
    // cluster. Otherwise, the faults may overlap the next mix.
    addMix(faults, { from, until }, hasScenarios ? until : end, schedule, random);
    if (hasScenarios) addScenarios({ from: until, until: from + length });
  }
  return includeEveryFault(schedule, faults, random);
}

/** Removes the variant `leader`, which has no target in a leaderless system, unless it is the fault's only variant. */
export function withoutLeaderVariant(fault: PossibleFault): PossibleFault {
  const others = fault.variants.filter((variant) => variant !== 'leader');
  return others.length > 0 ? { ...fault, variants: others } : fault;
}

/**
 * Returns a function that fills a period of the schedule with scenarios. No scenario is repeated until all have been
 * scheduled.
 *
 * On slow systems, each scenario is allotted its full {@link PossibleFault.injectionMs}. On other systems, it is
 * allotted only 40% of that. If it takes longer, the next scenario simply waits, so no time is wasted between them.
 *
 * If a run has only one scenario, that scenario is always allotted the full time. Repeated without a pause, it could
 * keep the system from ever recovering, and would then find nothing to attack.
 */
function scenariosInTurn(
  scenarios: readonly PossibleFault[],
  schedule: Entry[],
  random: Random,
  isSlow: boolean,
): (window: Period) => void {
  const remaining: PossibleFault[] = [];
  return ({ from, until }) => {
    for (let at = from; at < until;) {
      if (remaining.length === 0) remaining.push(...random.shuffle(scenarios));
      const { name, variant, variants, injectionMs = 0 } = remaining.shift() as PossibleFault;
      schedule.push({
        fault: name,
        variant: variant ?? random.pick(variants),
        atMs: Math.round(at),
        durationMs: injectionMs,
        exclusive: true,
      });
      const needsPause = isSlow || scenarios.length === 1;
      at += needsPause ? injectionMs + recoveryMs : 0.4 * injectionMs + recoveryMs / 2;
    }
  };
}

/** Adds a random mix of faults to the schedule. All of them end by `healBy`. */
function addMix(
  faults: readonly PossibleFault[],
  { from, until }: Period,
  healBy: number,
  schedule: Entry[],
  random: Random,
): void {
  const subset = faults.filter(() => random.fraction() < 0.6);
  const mix = subset.length > 0 ? subset : [random.pick(faults)];
  const [gapMs, medianMs] = [random.pick(mixGapsMs), random.pick(mixDurationsMs)];
  // The first fault of a run starts immediately, so that even a short run has a fault.
  const first = from + (schedule.length === 0 ? 0 : around(gapMs, random) / 2);
  let active: readonly Entry[] = schedule;
  for (let at = first; at < until; at += around(gapMs, random)) {
    const duration = Math.min(around(medianMs, random), healBy - at);
    active = active.filter(({ atMs, durationMs }) => atMs + durationMs > at);
    // Skip kinds of fault that are already active. Partitioning a node that is already isolated, for example, would
    // have no effect.
    const inactive = mix.filter(({ name }) => active.every(({ fault }) => fault !== name));
    if (inactive.length === 0 || active.length >= maxActive || duration < minDurationMs) continue;
    const fault = random.pick(inactive);
    const variant = randomVariant(fault, random);
    const entry = { fault: fault.name, variant, atMs: Math.round(at), durationMs: Math.round(duration) };
    schedule.push(entry);
    active = [...active, entry];
  }
}

/** Returns a random value between a third of the median and three times the median. */
const around = (median: number, random: Random): number => logUniform(median / 3, median * 3, random);

/**
 * Chooses a variant at random, but aims one fault in three at the leader. Most bugs are in how a cluster replaces its
 * leader, and random targets would rarely include it.
 */
function randomVariant({ variant, variants }: PossibleFault, random: Random): string {
  const [isAtLeader, other] = [random.fraction() < 1 / 3, random.pick(variants)];
  return variant ?? (isAtLeader && variants.includes('leader') ? 'leader' : other);
}

/**
 * Ensures that each requested fault is scheduled at least once, if the schedule is long enough. To make room for a
 * missing fault, it replaces one occurrence of a fault that appears several times.
 */
function includeEveryFault(
  schedule: readonly Entry[],
  faults: readonly PossibleFault[],
  random: Random,
): readonly Entry[] {
  const entries = [...schedule];
  const count = (name: string): number => entries.filter(({ fault }) => fault === name).length;
  for (const { name, variants, variant } of faults) {
    if (count(name) > 0) continue;
    const repeated = entries.filter(({ fault, exclusive }) => !exclusive && count(fault) > 1);
    if (repeated.length === 0) break;
    const replaced = random.pick(repeated);
    entries[entries.indexOf(replaced)] = {
      ...replaced,
      fault: name,
      variant: variant ?? random.pick(variants),
    };
  }
  return entries;
}
