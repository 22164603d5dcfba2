import type { ScheduledFault } from './plan.ts';
import type { Random } from '../random.ts';

/** A fault that the schedule may use. */
export interface PossibleFault {
  readonly name: string;
  /** The path that `--nemesis` gave, if the fault comes from a user's own file. */
  readonly specifier?: string;
  readonly variants: readonly string[];
  /** The only variant to use, if `--nemesis` named one. */
  readonly variant?: string;
  /** It kills nodes. They restart with only those writes that were durable. */
  readonly killsNodes?: boolean;
  /** Other nodes cannot reach the affected nodes while it is active. Default true. */
  readonly disablesNodes?: boolean;
  /** For scenarios: how long the injection takes, in ms. It replaces the duration of other faults. */
  readonly injectionMs?: number;
}

/**
 * The main phase is divided into windows of about 5 s. Each window has a pattern: most often a mix of faults,
 * chosen at random together with their frequency and duration. Many different mixes find more bugs than one
 * average mix ("swarm testing", Groce et al., 2012), and several windows show several mixes to one run.
 *
 * ```
 *  quiet │ mix: kill, frequent, short │ elections │ mix: partition and pause, long │ restarts │ quiet
 *        └ up to three faults at once                                            clients continue ┘
 * ```
 *
 * Some bugs need a particular order of faults, which is too rare in mixes. The other patterns repeat such an
 * order:
 *
 * - *elections*: the leader fails until the others have elected another one, which then fails as well.
 *   Conflicts between two candidates, or with a leader that returns, occur in few elections, so the pattern
 *   causes many.
 * - *lost votes*: the leader fails, one of the voters is killed before its vote is durable, and the new
 *   leader fails as soon as it is elected, when the old one is back. Now two nodes may have been elected for
 *   one term, and a voter has forgotten its vote.
 * - *lost promises*, instead of lost votes, in leaderless systems: one node is paused briefly, and another is
 *   killed right after it has promised something to a third.
 * - *failovers*, instead of elections, in systems with standby nodes: a standby fails briefly, and soon after
 *   its return the leader fails. The standby has to take over, although it may have missed a message, or
 *   received one twice.
 * - *restarts*: one node is unavailable while a majority is killed, restarts, and continues without it. Then
 *   it returns. Promises that the others had not made durable are lost, or known to this node only. In a
 *   variation, this node is killed and returns before the majority. In another one, all nodes are killed at
 *   once.
 * - *scenarios*: several scenarios, one at a time, with no other fault active. If only scenarios were selected, and more than
 *   one, all windows have this pattern in systems that elect a leader quickly.
 */
type Pattern = 'mix' | 'elections' | 'long elections' | 'lost votes' | 'failovers' | 'restarts' | 'scenarios';

const patterns: readonly Pattern[] = [
  'mix',
  'elections',
  'restarts',
  'lost votes',
  'mix',
  'elections',
  'lost votes',
  'restarts',
  'lost votes',
  'long elections',
];
/** A vote is rarely lost in real products, which have no failpoints, and their elections take most of a window. */
const patternsForSlowElections: readonly Pattern[] = patterns.map((pattern, i) =>
  pattern === 'lost votes' && i > 3 ? 'long elections' : pattern,
);
/** Scenarios get as much time as everything else, so that each of them is scheduled. */
const patternsWithScenarios: readonly Pattern[] = [
  'scenarios',
  'mix',
  'scenarios',
  'restarts',
  'scenarios',
  'lost votes',
  'scenarios',
  'elections',
  'restarts',
  'mix',
];

const windowMs = 5_000;
/**
 * The median duration of leader failures in the patterns for elections, in ms. The protocols on the kit elect a leader within
 * 200 ms. Real products notice a failure after one second (etcd) or several (Redis Sentinel, ZooKeeper).
 */
const electionsMs = {
  fast: { elections: 400, 'long elections': 1200 },
  slow: { elections: 2400, 'long elections': 4800 },
} as const;
const mixGapsMs = [300, 1000, 3000] as const;
const mixDurationsMs = [80, 500, 3000] as const;
/** With more active faults, too little of the cluster works for anything to go wrong. */
const maxActive = 3;
/** The pause after a scenario, in which the system elects a leader and answers clients. */
const recoveryMs = 600;
/** A shorter fault would end before a probe could confirm it. */
const minDurationMs = 20;

/**
 * Choose the faults of the main phase, which lasts `ms` milliseconds.
 *
 * @param roles the roles that nodes take during a run, as targets and as triggers. `leader` if the system
 * reports its leaders.
 * @param standbyRole the role of the nodes that take over when the leader fails, if the system has one.
 * @param electionMs how long the system may take to replace a leader. Default: it does so within 200 ms.
 */
export function scheduleFaults(
  possible: readonly PossibleFault[],
  ms: number,
  random: Random,
  roles: readonly string[] = [],
  standbyRole?: string,
  electionMs?: number,
): readonly ScheduledFault[] {
  if (possible.length === 0) return [];
  const begin = Math.min(3000, ms * 0.15);
  const end = ms - Math.min(5000, ms * 0.25);
  const elections = electionMs === undefined ? 'fast' : 'slow';
  const mixedFrom = (from: number): readonly Entry[] =>
    mixedFaults(possible, { begin: from, end }, random, roles, standbyRole, elections);
  let entries = mixedFrom(begin);
  if (electionMs !== undefined) {
    const leastMs = Math.min(electionMs, (end - begin) / 2);
    const failover = missingFailover(possible, entries, leastMs, random, roles);
    if (failover !== undefined)
      entries = [{ ...failover, atMs: Math.round(begin) }, ...mixedFrom(begin + 1.1 * failover.durationMs)];
  }
  return entries.map((entry, number) => ({ number, ...entry }));
}

/**
 * Real products take seconds to notice that a node has failed. In many short runs, every fault would be over by then, and no
 * failover would be tested. Such a run begins with this fault, which lasts for `leastMs`. It hits the leader, if one can. Kills
 * find more if there are many of them, so they are not extended.
 */
function missingFailover(
  possible: readonly PossibleFault[],
  schedule: readonly Entry[],
  leastMs: number,
  random: Random,
  roles: readonly string[],
): Omit<Entry, 'atMs'> | undefined {
  const hasLeader = roles.includes('leader');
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
  const { name, variant, variants } = withoutLeaderVariant(random.pick(faults));
  return {
    fault: name,
    variant: atLeader.length > 0 ? 'leader' : (variant ?? random.pick(variants)),
    durationMs: Math.round(leastMs),
  };
}

/** The faults between `begin` and `end`, in ms since the main phase began. */
function mixedFaults(
  possible: readonly PossibleFault[],
  { begin, end }: { readonly begin: number; readonly end: number },
  random: Random,
  roles: readonly string[],
  standbyRole: string | undefined,
  elections: keyof typeof electionsMs,
): readonly Entry[] {
  const hasLeader = roles.includes('leader');
  const all = hasLeader ? possible : possible.map(withoutLeaderVariant);
  const [scenarios, others] = [all.filter(isScenario), all.filter((fault) => !isScenario(fault))];
  const isCombined = scenarios.length > 0 && others.length > 0;
  const faults = isCombined ? others : all;
  const windows = Math.max(1, Math.round((end - begin) / windowMs));
  const length = (end - begin) / windows;
  const schedule: Entry[] = [];
  const order = random
    .fork('spells')
    .shuffle(isCombined ? patternsWithScenarios : elections === 'slow' ? patternsForSlowElections : patterns);
  const remainingScenarios: PossibleFault[] = [];
  const hasFailovers =
    standbyRole !== undefined && leaderFaults(faults).length > 0 && outages(faults).length > 0;
  const onlyScenarios = scenarios.length > 1 && !isCombined && elections === 'fast';
  const sequence = Array.from({ length: windows }, (_, number): Pattern | undefined => {
    const pattern = onlyScenarios ? 'scenarios' : order[number % order.length];
    return pattern === 'elections' && hasFailovers ? 'failovers' : pattern;
  });
  /** Whether this pattern repeats an order of faults. Without the faults for it, its window gets a mix. */
  const isOrdered = (pattern: Pattern | undefined): boolean =>
    pattern === 'failovers' ||
    pattern === 'scenarios' ||
    (pattern === 'restarts' && kills(faults).length > 0) ||
    (pattern === 'lost votes' &&
      (hasLeader ? leaderFaults(faults).length > 0 : kills(faults).length > 0 && outages(faults).length > 0));
  for (const [number, pattern] of sequence.entries()) {
    const from = begin + number * length;
    // An order of faults starts with a healthy cluster, so earlier faults end before it.
    const next = sequence.findIndex((later, i) => i > number && isOrdered(later));
    const healBy = next > 0 ? begin + next * length : end;
    const window = { from, until: from + length, healBy, isFirst: number === 0, schedule };
    if (pattern === 'scenarios') addScenarios(scenarios, remainingScenarios, window, random);
    else if (pattern === 'failovers') addFailovers(faults, `@${standbyRole}`, window, random);
    else if (isOrdered(pattern))
      (pattern === 'restarts' ? addRestarts : hasLeader ? addLostVotes : addLostPromises)(
        faults,
        window,
        random,
        elections,
      );
    else addMix(electionMix(faults, pattern, elections) ?? randomMix(faults, random), window, roles, random);
  }
  return includeEveryFault(schedule, faults, random);
}

type Entry = Omit<ScheduledFault, 'number'>;

/** A part of the main phase, in ms since it began. */
interface TimeWindow {
  readonly from: number;
  readonly until: number;
  /** When the faults of this window must have ended. It may be later than `until`. */
  readonly healBy: number;
  readonly isFirst: boolean;
  /** The faults of this window and of all earlier ones. */
  readonly schedule: Entry[];
}

const isScenario = ({ injectionMs }: PossibleFault): boolean => injectionMs !== undefined;

/** Remove the variant `leader`, which has no target in leaderless systems, unless it is the only one. */
export function withoutLeaderVariant(fault: PossibleFault): PossibleFault {
  const others = fault.variants.filter((variant) => variant !== 'leader');
  return others.length > 0 ? { ...fault, variants: others } : fault;
}

const supports = ({ variant, variants }: PossibleFault, wanted: string): boolean =>
  variant === undefined && variants.includes(wanted);

/** Faults that can kill a majority. */
const kills = (faults: readonly PossibleFault[]): readonly PossibleFault[] =>
  faults.filter((fault) => fault.killsNodes && supports(fault, 'majority'));
/** Faults that make one node unavailable without killing it. */
const outages = (faults: readonly PossibleFault[]): readonly PossibleFault[] =>
  faults.filter((fault) => !fault.killsNodes && fault.disablesNodes !== false && supports(fault, 'one'));
/** Faults that make the leader unavailable. */
const leaderFaults = (faults: readonly PossibleFault[]): readonly PossibleFault[] =>
  faults.filter((fault) => fault.disablesNodes !== false && supports(fault, 'leader'));

function add(
  schedule: Entry[],
  fault: Omit<Entry, 'atMs' | 'durationMs'>,
  at: number,
  duration: number,
): void {
  if (duration >= minDurationMs)
    schedule.push({ ...fault, atMs: Math.round(at), durationMs: Math.round(duration) });
}

/**
 * {@link PossibleFault.injectionMs} is the duration on slow systems. This is the shortest one. If a scenario takes
 * longer, the next one waits for it, so that no time is lost between them.
 */
const leastMs = ({ injectionMs = 0 }: PossibleFault): number => 0.4 * injectionMs;

/**
 * As many scenarios as fit. `remaining` carries over between windows, so that none is repeated before all
 * have been scheduled.
 */
function addScenarios(
  scenarios: readonly PossibleFault[],
  remaining: PossibleFault[],
  { from, until, schedule }: TimeWindow,
  random: Random,
): void {
  for (let at = from; ;) {
    if (remaining.length === 0) remaining.push(...random.shuffle(scenarios));
    // The first one may exceed the window: a long scenario would never be scheduled otherwise.
    const next = remaining.findIndex((scenario) => at === from || at + leastMs(scenario) <= until);
    const [scenario] = next < 0 ? [] : remaining.splice(next, 1);
    if (scenario === undefined) return;
    const { name, variant, variants, injectionMs = 0 } = scenario;
    add(
      schedule,
      { fault: name, variant: variant ?? random.pick(variants), exclusive: true },
      at,
      injectionMs,
    );
    at += leastMs(scenario) + recoveryMs / 2;
  }
}

interface Mix {
  readonly faults: readonly PossibleFault[];
  /** The median time from one fault to the next. */
  readonly gapMs: number;
  /** The median duration. */
  readonly durationMs: number;
  /**
   * The share of faults that are aimed at the leader, if they can be. Others may still choose it at random.
   */
  readonly leaderShare: number;
}

/**
 * One fault in three is aimed at the leader: most bugs are in how a cluster replaces it, and random targets
 * rarely include it.
 */
function randomMix(faults: readonly PossibleFault[], random: Random): Mix {
  const subset = faults.filter(() => random.fraction() < 0.6);
  const chosen = subset.length > 0 ? subset : [random.pick(faults)];
  return {
    faults: chosen,
    gapMs: random.pick(mixGapsMs),
    durationMs: random.pick(mixDurationsMs),
    leaderShare: 1 / 3,
    ...(chosen.every(isScenario) && { gapMs: recoveryMs }),
  };
}

/** The leader fails again and again. Undefined if no fault can hit it. */
function electionMix(
  faults: readonly PossibleFault[],
  pattern: Pattern | undefined,
  elections: keyof typeof electionsMs,
): Mix | undefined {
  const candidates = leaderFaults(faults);
  const durationMs =
    pattern === 'elections' || pattern === 'long elections' ? electionsMs[elections][pattern] : undefined;
  return candidates.length === 0 || durationMs === undefined
    ? undefined
    : { faults: candidates, gapMs: durationMs + 250, durationMs, leaderShare: 1 };
}

function addMix(mix: Mix, window: TimeWindow, roles: readonly string[], random: Random): void {
  const { from, until, healBy, isFirst, schedule } = window;
  // The first fault of a run comes at once, so that even a short run has one.
  let at = from + (isFirst ? 0 : logUniform(mix.gapMs, random) / 2);
  while (at < until) {
    const duration = Math.min(logUniform(mix.durationMs, random), healBy - at);
    const active = schedule.filter(({ atMs, durationMs }) => atMs + durationMs > at);
    const chosen = randomFault(mix, active, roles, random);
    const injectionMs = mix.faults.find(({ name }) => name === chosen?.fault)?.injectionMs;
    if (chosen) add(schedule, chosen, at, injectionMs ?? duration);
    at += logUniform(injectionMs === undefined ? mix.gapMs : recoveryMs, random) + (injectionMs ?? 0);
  }
}

/** From a third of the median to three times the median. */
const logUniform = (median: number, random: Random): number => median * 3 ** (2 * random.fraction() - 1);

/**
 * The next fault of a mix. None if all its faults are active: a second cut of an isolated node, say, would
 * have no effect.
 */
function randomFault(
  { faults, leaderShare }: Mix,
  active: readonly { readonly fault: string }[],
  roles: readonly string[],
  random: Random,
): Pick<ScheduledFault, 'fault' | 'variant' | 'aim'> | undefined {
  const inactive = faults.filter(({ name }) => active.every(({ fault }) => fault !== name));
  // All random numbers are drawn even if there is no fault, so that the rest of the stream does not depend on
  // that.
  const fault = random.pick(inactive.length > 0 ? inactive : faults);
  const variant = randomVariant(fault, leaderShare, random);
  const aim = randomAim(roles, random);
  if (inactive.length === 0 || active.length >= maxActive) return undefined;
  // A node takes a role because another fault is active.
  return { fault: fault.name, variant, ...(aim && active.length > 0 ? { aim } : {}) };
}

function randomVariant({ variant, variants }: PossibleFault, leaderShare: number, random: Random): string {
  const [isAtLeader, other] = [random.fraction() < leaderShare, random.pick(variants)];
  return variant ?? (isAtLeader && variants.includes('leader') ? 'leader' : other);
}

/**
 * One fault in five waits until a node takes a role, and comes within 30 ms of that, when the node is least
 * prepared.
 */
function randomAim(roles: readonly string[], random: Random): ScheduledFault['aim'] {
  const [chance, after] = [random.fraction(), random.fraction()];
  if (roles.length === 0 || chance >= 0.2) return undefined;
  return { role: random.pick(roles), afterMs: Math.round(30 * after) };
}

/** Two repetitions per window. */
function addRestarts(
  faults: readonly PossibleFault[],
  { from, until, schedule }: TimeWindow,
  random: Random,
): void {
  const half = (until - from) / 2;
  const { name: kill } = random.pick(kills(faults));
  const killMajority = { fault: kill, variant: 'majority', unaffectedOnly: true } as const;
  for (const at of [from, from + half]) {
    const single = outages(faults);
    const [kind, length, delay] = [random.fraction(), random.fraction(), 1 + random.fraction()];
    if (kind > 0.8) {
      for (const time of [at, at + half / 2])
        add(
          schedule,
          { fault: kill, variant: 'all', unaffectedOnly: true },
          time,
          (0.05 + 0.1 * length) * half,
        );
    } else if (single.length > 0 && kind < 0.5) {
      const outage = (0.6 + 0.3 * length) * half;
      add(schedule, { fault: random.pick(single).name, variant: 'one' }, at, outage);
      add(schedule, killMajority, at + 0.15 * outage * delay, logUniform(0.05 * half, random));
    } else {
      // The single node returns before the majority.
      const down = (0.1 + 0.1 * length) * half;
      add(schedule, { fault: kill, variant: 'one' }, at, down);
      add(schedule, killMajority, at + 0.4 * down * delay, (0.3 + 0.3 * length) * half);
    }
  }
}

/**
 * Four repetitions per window. The outage is short: after a longer one, the others would bring the standby up
 * to date.
 */
function addFailovers(
  faults: readonly PossibleFault[],
  standby: string,
  { from, until, healBy, schedule }: TimeWindow,
  random: Random,
): void {
  for (let at = from; at < until; at += 1300) {
    const outage = 300 + 250 * random.fraction();
    const failure = at + outage + 30 + 120 * random.fraction();
    add(schedule, { fault: random.pick(outages(faults)).name, variant: standby }, at, outage);
    add(
      schedule,
      { fault: random.pick(leaderFaults(faults)).name, variant: 'leader' },
      failure,
      Math.min(650, healBy - failure),
    );
  }
}

/**
 * Repeated every 980 ms, for systems that elect a leader within 200 ms, or four times slower, for those that take a second.
 * One window in six has the other speed. The first leader is killed rather than isolated, if possible.
 * Messages to a dead node are lost, while those to an isolated one are delivered on its return, and would
 * tell it of the next term at once.
 */
function addLostVotes(
  faults: readonly PossibleFault[],
  window: TimeWindow,
  random: Random,
  elections: keyof typeof electionsMs,
): void {
  const { from, until, healBy, schedule } = window;
  const candidates = leaderFaults(faults);
  const atLeader = (isKill: boolean): Pick<Entry, 'fault' | 'variant'> => {
    const preferred = candidates.filter(({ killsNodes = false }) => killsNodes === isKill);
    return { fault: random.pick(preferred.length > 0 ? preferred : candidates).name, variant: 'leader' };
  };
  const scale = random.fraction() < 1 / 6 === (elections === 'fast') ? 4 : 1;
  for (let at = from; at < until; at += scale * 980) {
    const addAfter = (fault: Omit<Entry, 'atMs' | 'durationMs'>, afterMs: number, durationMs: number): void =>
      add(schedule, fault, at + afterMs, Math.min(durationMs, healBy - at - afterMs));
    const whenElected = (afterMs: number) => ({ role: 'leader', afterMs, withinMs: scale * 600 });
    addAfter(atLeader(random.fraction() < 0.75), 0, scale * (230 + 170 * random.fraction()));
    // The voter is killed during the election, or as soon as it is decided.
    const [isDuringElection, delay] = [random.fraction() < 0.4, Math.round(20 * random.fraction())];
    const [voterMs, leaderMs] = [20 + 40 * random.fraction(), scale * (350 + 250 * random.fraction())];
    for (const { name } of kills(faults).slice(0, 1))
      addAfter(
        {
          fault: name,
          variant: 'one',
          unaffectedOnly: true,
          ...(!isDuringElection && { aim: whenElected(0) }),
        },
        scale * 30,
        voterMs,
      );
    addAfter(
      { ...atLeader(false), unaffectedOnly: true, aim: whenElected(isDuringElection ? delay : 0) },
      scale * 30 + 1,
      leaderMs,
    );
  }
}

/**
 * Fifteen repetitions per window. Few have an effect: the two nodes must be involved in the same operation.
 */
function addLostPromises(
  faults: readonly PossibleFault[],
  { from, until, schedule }: TimeWindow,
  random: Random,
): void {
  const { name: kill } = random.pick(kills(faults));
  for (let at = from; at + 200 < until; at += 330) {
    add(
      schedule,
      { fault: random.pick(outages(faults)).name, variant: 'one' },
      at,
      70 + 110 * random.fraction(),
    );
    add(
      schedule,
      { fault: kill, variant: 'one', unaffectedOnly: true },
      at + 3 + 30 * random.fraction(),
      20 + 15 * random.fraction(),
    );
  }
}

/**
 * Replace repeated faults, so that each requested fault is scheduled at least once, if the schedule is long
 * enough.
 */
function includeEveryFault(
  schedule: readonly Entry[],
  faults: readonly PossibleFault[],
  random: Random,
): readonly Entry[] {
  const entries = [...schedule];
  for (const { name, variants, variant } of faults) {
    if (entries.some(({ fault }) => fault === name)) continue;
    const repeated = entries.flatMap(({ fault, exclusive }, i) =>
      !exclusive && entries.filter((other) => other.fault === fault).length > 1 ? [i] : [],
    );
    if (repeated.length === 0) break;
    const at = random.pick(repeated);
    entries[at] = { ...(entries[at] as Entry), fault: name, variant: variant ?? random.pick(variants) };
  }
  return entries;
}
