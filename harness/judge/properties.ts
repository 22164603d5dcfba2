/**
 * Checks user-defined properties. They come from invariants, commands and assertions, and the history records all three
 * with the annotation `property`:
 *
 * - An invariant, or a command that performs a check, is declared by one annotation. Every operation with the same name
 *   is an evaluation of it.
 * - An assertion in a node or a command has one annotation for each evaluation that it reported.
 *
 * A rare path of the system is recorded like a `sometimes` assertion, with one annotation for all the log lines that
 * showed it.
 */
import { declarationOf, isNoAnswer, kindOfError } from '../support/error-kinds.ts';
import { punctuateForeign } from '../support/foreign-sentence.ts';
import type { Anomaly, History, Key, Operation, Verdict } from 'knossos-js';
import { examplesOf } from 'knossos-js/authoring';
import {
  annotationsNamed,
  phaseAnnotation,
  type Annotation,
  type AnnotationNamed,
} from '../record/annotations.ts';
import type { Plan } from '../record/plan.ts';
import { disturbingFaults, recordedFaults } from '../record/recorded-faults.ts';
import { PROPERTIES, type LeadUp, type PropertyResult } from '../record/result.ts';
import type { Evaluation, Probe } from '../workload.ts';
import type { Checked } from './checked.ts';
import { operationsOf } from './counterexample.ts';
import { isEvaluatedByOperations } from './evaluations.ts';
import { expectedIn } from './explanations.ts';
import { headlineOf, kindOfFailure, problemOf } from './failure-kinds.ts';
import type { Finding } from './finding.ts';
import { count, moment, plural } from './operation-phrases.ts';
import { leadUpOf } from './lead-up.ts';
import { describeOverload, overloadIn, type Overload } from './overload.ts';

export interface JudgedProperties {
  /** The verdict on the properties. It is absent if no property could have been violated. */
  readonly checked?: Checked;
  /** The result for each property, with the violated properties first. */
  readonly results: readonly PropertyResult[];
  /** Findings that indicate whether the run tested the properties thoroughly enough to pass, one per requirement. */
  readonly findings: readonly Finding[];
}

/**
 * The number of actions that must succeed for a pass. For commands, one success is enough, because a command may be a
 * whole test suite.
 */
const LEAST_ACTIONS = 10;
/** The maximum number of kinds of failure per property in the result. */
const MAX_KINDS = 5;
const ACCEPT = ' If the function should get such a response, list its status in the request’s `accept`.';
/** An overloaded machine may have left a backlog if it ended at most this long before the final phase, in nanoseconds. */
const BACKLOG_NS = 10e9;
/** An overload that lasts no longer than this is ignored, in nanoseconds. */
const BRIEF_NS = 1e9;

type Declaration = AnnotationNamed<'property'>['details'] & { readonly name: string };

interface Failure {
  /** The time of the failure, in nanoseconds. */
  readonly time: number;
  readonly operation?: number;
  readonly key?: Key | undefined;
  readonly node?: string | undefined;
  readonly seen: string;
  readonly lastLines?: readonly string[] | undefined;
  readonly requests?: LeadUp['requests'];
}

/** The accumulated evaluations of one property. */
interface Tally extends Declaration {
  held: number;
  violations: number;
  afterFaults: number;
  readonly failures: Failure[];
  /**
   * The inconclusive failures of a test command. They do not prove a violation, because a fault or a broken test could
   * also have caused them.
   */
  readonly doubtful: Failure[];
  /** The failures that more time might have prevented, and that an overloaded machine therefore makes inconclusive. */
  readonly overdue: Failure[];
  /** The evaluations that did not produce a result. */
  readonly errors: Operation[];
  /** The keys for which the property was evaluated after the faults had ended. */
  readonly finalKeys: Set<Key | undefined>;
  /** For each node at which a command was run after the faults, whether it has given a result there. */
  readonly finalNodes: Map<string, boolean>;
}

/** Judges the properties of a history, in time linear in its length. Returns undefined if the history has none. */
export function checkProperties(
  history: History,
  annotations: readonly Annotation[],
  plan?: Pick<Plan, 'requires'>,
): JudgedProperties | undefined {
  if (!annotations.some(({ name }) => name === 'property') && !plan?.requires.hasProperties) return undefined;
  const run = new Evaluations(history, annotations, plan?.requires);
  const tallies = run.tallies.toSorted((a, b) => firstFailure(a) - firstFailure(b) || 0);
  const anomalies = tallies.map((tally) => anomaliesOf(tally, run));
  const results = tallies.map((tally, i) => resultOf(tally, run, anomalies[i]?.[0]));
  const parts = results.flatMap((result, i) => verdictOf(result, anomalies[i] ?? []) ?? []);
  const findings = plan?.requires.hasProperties ? findingsOf(run, plan.requires) : [];
  const common = { results, findings };
  if (parts.length === 0) return common;
  const all = anomalies.flat();
  const valid = all.length > 0 ? false : parts.every((part) => part.valid === true) || 'unknown';
  const verdict: Verdict = { checker: PROPERTIES, valid, anomalies: all, facts: {}, parts };
  const [anomaly] = all;
  const failure =
    tallies[0] &&
    failuresByKind(tallies[0])
      .flat()
      .find(({ operation }) => operation === anomaly?.impossible);
  if (anomaly === undefined || failure === undefined) return { checked: { verdict }, ...common };
  const leadUp = leadUpOf(anomaly, history, annotations, {
    at: failure.time,
    isCheck: (f) => run.isCheck(f),
    texts: [tallies[0]?.name ?? '', failure.seen || ''],
    lastLines: failure.lastLines,
  });
  const shown = {
    anomaly,
    ...operationsOf(anomaly, history),
    property: tallies[0]?.name,
    leadUp: { ...leadUp, requests: failure.requests },
  };
  return { checked: { verdict, shown }, ...common };
}

/** Returns whether a test consists of commands. The only other tests that are based on properties have invariants. */
export const runsCommands = (
  { hasProperties }: Plan['requires'],
  properties: readonly Pick<Declaration, 'source'>[],
): boolean => hasProperties === true && !properties.some(({ source }) => source === 'invariant');

const seriesOf = ({ f, input }: Operation): string => `${f} ${(Object(input) as { via?: string }).via}`;

const firstFailure = ({ failures }: Tally): number => failures[0]?.time ?? Infinity;

/** Collects everything that a history records about its properties. */
class Evaluations {
  readonly tallies: readonly Tally[];
  /** The operations that do not evaluate a property, which are either actions or commands that generate load. */
  readonly actions: readonly Operation[];
  readonly actionsByKey: ReadonlyMap<Key | undefined, readonly Operation[]>;
  /** The time at which the final phase began, in nanoseconds. */
  readonly finalPhase: number;
  readonly hadFaults: boolean;
  /** The time at which the first fault began, in nanoseconds. */
  readonly firstFault: number;
  /** Returns whether the system lists an error in its `expectedErrors`. */
  readonly isExpected: (message: string) => boolean;
  /** How the machine was overloaded while the system had to catch up. */
  readonly overload: Overload | undefined;
  /** The last evaluation of each property, at each node at which it was run. */
  readonly #last: ReadonlyMap<string, Operation>;
  readonly #checks = new Map<string, Tally>();

  constructor(history: History, annotations: readonly Annotation[], requires?: Plan['requires']) {
    const faults = disturbingFaults(recordedFaults(annotations));
    this.hadFaults = faults.length > 0;
    this.firstFault = (faults[0]?.from ?? Infinity) * 1e9;
    this.finalPhase = phaseAnnotation(annotations, 'final')?.time ?? Infinity;
    this.isExpected = expectedIn(annotations, requires?.expectedErrors);
    this.overload = overloadIn(annotations, this.finalPhase - BACKLOG_NS);
    const healed = faults.reduce((last, { to = Infinity }) => Math.max(last, to * 1e9), 0);
    // The map's key includes the assertion's origin (`source`) and kind as well as its message, because programs may
    // use the same message for different kinds of assertion.
    const byName = new Map<string, Tally>();
    for (const { what: name, time, nodes, details } of annotationsNamed(annotations, 'property')) {
      const { source, kind, holds, seen = '', since = time, count: times = 1 } = details;
      const tally = byName.get(`${source} ${kind} ${name}`) ?? emptyTally({ ...details, name });
      byName.set(`${source} ${kind} ${name}`, tally);
      if (isEvaluatedByOperations(details)) this.#checks.set(name, tally);
      if (holds === true) tally.held += times;
      if (holds === false && kind !== 'sometimes') {
        tally.failures.push({ time: since, node: nodes?.[0], seen });
        tally.violations += times;
      }
      if (holds !== undefined && since >= healed) tally.afterFaults += times;
    }
    this.tallies = [...byName.values()];
    // The operations are needed only if some of them evaluate properties, or if the workload is based on properties.
    // Assertions are recorded as annotations, so they alone do not justify copying the history.
    const operations = this.#checks.size > 0 || requires?.hasProperties ? [...history] : [];
    this.actions = operations.filter(({ f }) => !this.isCheck(f));
    this.actionsByKey = Map.groupBy(this.actions, ({ key }) => key);
    this.#last = new Map(operations.map((operation) => [seriesOf(operation), operation]));
    const isLoadBroken = this.actions.length > 0 && this.actions.every(({ outcome }) => outcome !== 'ok');
    for (const operation of operations) this.#add(operation, isLoadBroken);
  }

  isCheck(f: string): boolean {
    return this.#checks.has(f);
  }

  /** Returns whether a check command has failed on the recovered system, and still did so when it was last repeated. */
  #isConfirmed(failed: Operation): boolean {
    const { outcome, output } = this.#last.get(seriesOf(failed)) as Operation;
    return failed.callTime >= this.finalPhase && outcome === 'ok' && output !== true;
  }

  #add(operation: Operation, isLoadBroken: boolean): void {
    const { id, f, key, input, outcome, output, error = '', callTime, returnTime } = operation;
    const tally = this.#checks.get(f);
    if (tally === undefined) return;
    const { via } = Object(input) as { readonly via?: string };
    if (via !== undefined && tally.finalNodes.get(via) !== true)
      tally.finalNodes.set(via, outcome === 'ok' || this.isExpected(error));
    if (outcome !== 'ok') return void tally.errors.push(operation);
    if (output === true) tally.held++;
    else {
      const {
        violated,
        lastLines,
        requests,
        isDoubtful: mayBeSpoiled,
      } = Object(output) as Partial<Exclude<Evaluation, true>>;
      // An exit code does not distinguish a violated rule from an unreachable service.
      const isDoubtful =
        tally.source === 'command' && (mayBeSpoiled || isLoadBroken || !this.#isConfirmed(operation));
      const failure = { time: returnTime, operation: id, key, seen: String(violated), lastLines, requests };
      if (isDoubtful) return void tally.doubtful.push(failure);
      // A brief overload does not matter if it has left the system most of the time that the check allows.
      const wasHeldUp = (this.overload?.ns ?? 0) > ((tally.withinMs ?? 0) * 1e6) / 2 + BRIEF_NS;
      if (tally.kind === 'eventually' && wasHeldUp) return void tally.overdue.push(failure);
      tally.failures.push(failure);
      tally.violations++;
    }
    if (callTime < this.finalPhase) return;
    tally.afterFaults++;
    tally.finalKeys.add(key);
  }

  /**
   * Returns the keys for which a property was not evaluated after the faults. A property of the whole system is
   * represented by the key `undefined`.
   */
  uncheckedKeys(tally: Tally): readonly (Key | undefined)[] {
    if (!isEvaluatedByOperations(tally)) return [];
    if (uncheckedNodes(tally).length > 0) return [undefined];
    const { forEachKey, finalKeys } = tally;
    return (forEachKey ? [...this.actionsByKey.keys()] : [undefined]).filter((key) => !finalKeys.has(key));
  }
}

/** Returns the nodes at which a final command gave no result. Its result at another node says nothing about them. */
const uncheckedNodes = ({ finalNodes }: Tally): readonly string[] =>
  [...finalNodes].flatMap(([node, hasResult]) => (hasResult ? [] : node));

const emptyTally = (declaration: Declaration): Tally => ({
  ...declaration,
  held: 0,
  violations: 0,
  afterFaults: 0,
  failures: [],
  doubtful: [],
  overdue: [],
  errors: [],
  finalKeys: new Set(),
  finalNodes: new Map(),
});

/**
 * Groups the failures of a property by their kind. The most common kind comes first, because another run is most likely
 * to show it again.
 */
const failuresByKind = ({ failures }: Tally): readonly (readonly Failure[])[] =>
  [...Map.groupBy(failures, ({ seen }) => kindOfFailure(seen)).values()].toSorted(
    (a, b) => b.length - a.length,
  );

/**
 * Returns the anomalies of a property. Each anomaly is one failed evaluation for one key, or for the system as a whole.
 */
function anomaliesOf(tally: Tally, run: Evaluations): readonly Anomaly[] {
  const isUnacknowledged = ({ key }: Failure): boolean =>
    key !== undefined && (run.actionsByKey.get(key) ?? []).every(({ outcome }) => outcome !== 'ok');
  // Prefer keys on which an action succeeded, because there is no doubt that the system received the request.
  const firsts = [...Map.groupBy(failuresByKind(tally).flat(), ({ key }) => key).values()]
    .flatMap((all) => all.slice(0, 1))
    .toSorted((a, b) => Number(isUnacknowledged(a)) - Number(isUnacknowledged(b)));
  const isAllUnacknowledged = firsts.every(isUnacknowledged);
  const all = firsts.map((failure): Anomaly => {
    const { key, operation } = failure;
    const actions = key === undefined ? [] : (run.actionsByKey.get(key) ?? []);
    const isBeforeFaults = run.hadFaults && failure.time < run.firstFault;
    const stating = (seen: string): string =>
      `${isBeforeFaults ? 'Before any fault was injected, ' : ''}“${tally.name}” ${circumstances(tally, failure, run)}${seen ? `: ${punctuateForeign(seen)}` : '.'}`;
    const sentences = [
      stating(failure.seen),
      firsts.length > 1 &&
        `It is violated for ${count(firsts.length)} of ${plural(run.actionsByKey.size, 'key')}.`,
      isAllUnacknowledged &&
        'No action on an affected key was acknowledged, so it is unknown whether the system performed any.',
      tally.source === 'assertion' &&
        'This assertion comes from the program under test, so Labrys cannot verify it.',
    ];
    return {
      kind: tally.kind,
      ...(key !== undefined && { key }),
      operations: [...actions.map(({ id }) => id), ...(operation === undefined ? [] : [operation])],
      ...(operation !== undefined && { impossible: operation }),
      explanation: sentences.filter(Boolean).join(' '),
      summary: stating(tally.source === 'command' ? failure.seen : headlineOf(failure.seen)),
    };
  });
  return examplesOf(all);
}

function circumstances(tally: Tally, { key, node, time }: Failure, run: Evaluations): string {
  const { source, withinMs, location } = tally;
  const end = `after the ${run.hadFaults ? 'faults' : 'load'} had ended`;
  const when = time < run.finalPhase ? `at ${moment(time / 1e9)}` : end;
  if (source === 'command') return `failed ${when}`;
  if (source === 'assertion')
    return `failed${node === undefined ? '' : ` in ${node}`} ${when}${location ? ` (${location})` : ''}`;
  const subject = key === undefined ? '' : ` for ${key}`;
  return withinMs === undefined
    ? `did not hold${subject} ${when}`
    : `did not hold${subject}, ${count(withinMs / 1000)} s ${end}`;
}

function resultOf(tally: Tally, run: Evaluations, first: Anomaly | undefined): PropertyResult {
  const { name, kind, source, location, held, afterFaults, violations, errors } = tally;
  const doubtful = [...tally.doubtful, ...tally.overdue];
  const isOpen =
    doubtful.length > 0 || run.uncheckedKeys(tally).length > 0 || (tally.isLogIncomplete && held === 0);
  return {
    name,
    kind,
    source,
    location,
    outcome: first ? 'violated' : isOpen ? 'undecided' : held > 0 ? 'held' : 'not reached',
    evaluations: held + violations,
    afterFaults: kind === 'sometimes' ? undefined : afterFaults,
    violations,
    errors: errors.length + doubtful.length,
    explanation: first?.explanation,
    ...(first && {
      failures: failuresByKind(tally)
        .slice(0, MAX_KINDS)
        .map(([{ seen } = { seen: '' }, ...others]) => ({
          kind: kindOfFailure(seen),
          count: 1 + others.length,
          example: problemOf(seen),
        })),
    }),
  };
}

/**
 * Returns the verdict on one property, or undefined if the property does not affect the run's verdict. A `sometimes`
 * assertion is meant to be satisfied over thousands of runs, so a single run does not have to satisfy it. Assertions of
 * other kinds are ignored if the run did not reach them.
 */
function verdictOf(result: PropertyResult, anomalies: readonly Anomaly[]): Verdict | undefined {
  const { name, kind, outcome, evaluations } = result;
  if (kind === 'sometimes' || outcome === 'not reached') return undefined;
  const valid = outcome === 'undecided' ? 'unknown' : outcome === 'held';
  return { checker: name, valid, anomalies, facts: { evaluations } };
}

/**
 * Checks whether a run tested its properties thoroughly enough to pass, and returns one finding per requirement. This
 * applies to tests that consist of actions and invariants, and to tests that consist of commands.
 */
function findingsOf(run: Evaluations, requires: Plan['requires']): Finding[] {
  const isCommands = runsCommands(requires, run.tallies);
  const { load = [], probes = [] } = Object.groupBy(run.actions, ({ input }) => (input ? 'probes' : 'load'));
  const succeeded = load.filter(({ outcome }) => outcome === 'ok').length;
  const [[neverOk, calls] = ['', []]] = [...Map.groupBy(load, ({ f }) => f)].filter(([, all]) =>
    all.every(({ outcome }) => outcome !== 'ok'),
  );
  const checks = run.tallies.filter(isEvaluatedByOperations);
  const [doubt] = checks.flatMap(({ name, doubtful }) => doubtful.map((failure) => ({ name, ...failure })));
  const [open] = checks.filter((tally) => run.uncheckedKeys(tally).length > 0);
  const noun = isCommands ? 'driver' : 'action';
  const findings = [
    overdueFinding(run),
    finding(
      `each ${noun} succeeded`,
      neverOk !== '' && `${neverOk} never succeeded in ${plural(calls.length, 'call')}`,
      `${commonError(calls)}${isCommands ? '' : ACCEPT}`,
      // If there were only a few calls, all of them may have coincided with faults.
      calls.length >= LEAST_ACTIONS,
    ),
    !isCommands && probeFinding(probes, run),
    isCommands &&
      finding(
        'every check had a clear result',
        doubt &&
          `${doubt.name} failed at ${moment(doubt.time / 1e9)}, but that failure could not be confirmed on the recovered system`,
        ` At that time, ${doubt?.seen}. If a check cannot get its data, it should exit with a code other than 1.`,
      ),
    finding(
      'properties were checked after the faults',
      whyUnchecked(open, run),
      `${commonError(open?.errors ?? [])}${isCommands || !open?.errors.length ? '' : ACCEPT}`,
      open !== undefined,
    ),
    !isCommands &&
      finding(
        `at least ${LEAST_ACTIONS} actions succeeded`,
        succeeded < LEAST_ACTIONS && `only ${plural(succeeded, 'action')} succeeded`,
        ' Try a longer --time.',
        false,
      ),
  ];
  return findings.filter((one) => one !== false);
}

/** Returns a finding if a check that depends on a deadline has failed on an overloaded machine. */
function overdueFinding({ tallies, overload }: Evaluations): Finding | false {
  const { name, overdue: [first] = [] } = tallies.find(({ overdue }) => overdue.length > 0) ?? {};
  return (
    first !== undefined &&
    overload !== undefined &&
    finding(
      'the system had time to catch up',
      `“${name}” did not hold in the end, but ${describeOverload(overload)}`,
      ` The check said “${first.seen}”. Repeat the test when the machine has less to do.`,
    )
  );
}

/**
 * Checks that the old keys and sessions could still be used in the end. The final phase stops repeating a probe either
 * when it has succeeded, or after a failed call when its time has run out.
 */
function probeFinding(probes: readonly Operation[], { hadFaults, isExpected }: Evaluations): Finding {
  const series = [...Map.groupBy(probes, ({ input }) => JSON.stringify(input)).values()];
  const isStuck = ({ outcome, error = '' }: Operation): boolean => outcome !== 'ok' && !isExpected(error);
  const calls = series.find((all) => isStuck(all.at(-1) as Operation)) ?? [];
  const { action, oldKey } = (calls[0]?.input ?? {}) as Partial<Probe>;
  const logIn =
    oldKey === undefined ? ' If the application may end a session, make the action log in again.' : '';
  const advice = ` If that is normal, declare ${declarationOf(calls.at(-1)?.error ?? '')}.${logIn}`;
  return finding(
    'old keys and sessions worked in the end',
    action !== undefined &&
      `${action} did not work for ${oldKey ?? 'an old session'} after the ${hadFaults ? 'faults' : 'load'} had ended`,
    ` It was called ${plural(calls.length, 'time')}.${commonError(calls)}${advice}`,
  );
}

function whyUnchecked(open: Tally | undefined, run: Evaluations): string | false {
  if (open === undefined)
    return (
      !run.tallies.some(({ kind, afterFaults }) => kind !== 'sometimes' && afterFaults > 0) &&
      'nothing was checked after the faults had ended: no finally_ or eventually_ command ran, and no assertion was evaluated'
    );
  const [keys, [node]] = [run.uncheckedKeys(open), uncheckedNodes(open)];
  const which = open.forEachKey
    ? ` for ${count(keys.length)} of ${plural(run.actionsByKey.size, 'key')}, such as ${keys[0]}`
    : node === undefined
      ? ''
      : ` at ${node}`;
  return `“${open.name}” could not be evaluated after the ${run.hadFaults ? 'faults' : 'load'} had ended${which}`;
}

function commonError(operations: readonly Operation[]): string {
  const kinds = Map.groupBy(
    operations.flatMap(({ error }) => error ?? []),
    kindOfError,
  );
  const error = [...kinds.values()].toSorted((a, b) => b.length - a.length)[0]?.at(-1);
  if (error === undefined) return '';
  const advice = isNoAnswer(error) ? ' If it needs more time, raise --deadline.' : '';
  return ` The most common error was “${error}”.${advice}`;
}

const finding = (
  what: string,
  problem: string | false | undefined,
  more: string,
  isBadNews = true,
): Finding => ({
  what,
  required: 'yes',
  seen: problem ? 'no' : 'yes',
  enough: !problem,
  isBasic: true,
  ...(isBadNews && { isBadNews }),
  shortfall: `${problem}.${more}`,
  ...(problem && { reason: problem }),
});
