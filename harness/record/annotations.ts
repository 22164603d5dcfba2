/**
 * Defines the annotations in `history.jsonl`, which are the events of a run other than operations. The file calls them
 * marks. This union determines the arguments of `Recorder.annotate`, the type that readers receive, and the JSON Schema
 * `mark.json`.
 *
 * The field `what` is a human-readable description, except in the annotations `phase`, `checked`, `property`, `printed` and
 * `left out`, where it is a name. Every fact that code needs is in `nodes` or `details`, so add a field there instead
 * of searching the text.
 */
import type * as knossos from 'knossos-js';
import * as v from 'valibot';
import type { Evidence } from '../fault.ts';
import { figure, flag, list, mapOf, number, oneOf, record, string, type Schema } from '../support/schema.ts';
import { Part } from './verdict.ts';
import { lowerBound } from '../support/lower-bound.ts';

const evidence: Schema<Evidence> = v.union([
  record({ outcome: oneOf('confirmed'), how: string }),
  record({ outcome: oneOf('skipped', 'indeterminate'), reason: string }),
]);

const ofEveryAnnotation = {
  /** The position of this event among all events in the history. */
  index: number,
  /** Nanoseconds since the start of the run. */
  time: number,
  type: v.literal('mark'),
  /** A human-readable description of the event. */
  what: string,
  /** The index of the earlier annotation that this annotation ends, as a heal ends a fault. */
  ends: v.optional(number),
  /** The affected nodes. */
  nodes: v.optional(list(string)),
};

const annotation = <const Name extends string, Fields extends v.ObjectEntries>(name: Name, fields: Fields) =>
  v.object({ ...ofEveryAnnotation, name: v.literal(name), ...fields });

const optionalDetails = <Fields extends v.ObjectEntries>(fields: Fields) => ({
  details: v.optional(record(fields)),
});

const ofScheduledFault = {
  /** The name of the fault. */
  fault: v.optional(string),
  /** The number of the fault in the schedule of `plan.json`. */
  number: v.optional(number),
  /**
   * The time at which the harness began to inject or heal the fault, in nanoseconds. The annotation's own `time` is
   * when the harness finished doing so.
   */
  since: v.optional(number),
  /** The result of the probe that checked the injection or the heal. */
  evidence: v.optional(evidence),
};

const ofInjection = {
  ...ofScheduledFault,
  variant: v.optional(string),
  /** A description of the fault's effect, without the fault's name, such as `n1 | n2 n3`. */
  effect: v.optional(string),
  /** The links that the fault blocked. For example, `n1 n2` is the link from n1 to n2. */
  cuts: v.optional(list(string)),
  /** The link that the variant `link` chose, in the form of a variant, such as `api..db`. */
  link: v.optional(string),
  /** True if the fault was a scenario, which was already over when the annotation was recorded. */
  finished: v.optional(flag),
  /** The fault's effect on the processes of its nodes. */
  leaves: v.optional(oneOf('dead', 'paused', 'restarted')),
  /**
   * The runtime capabilities that the fault uses, such as `cut`. If they include `stop`, the nodes were shut down
   * gracefully.
   */
  needs: v.optional(list(string)),
  /** True if the fault breaks an assumption of most protocols, as damage to a file does. */
  outsideFaultModel: v.optional(flag),
};

const ofOutput = {
  /** The last lines of the process's output. */
  lastLines: v.optional(list(string)),
};

const ofExit = {
  ...ofOutput,
  code: v.optional(number),
  signal: v.optional(string),
  /** The time at which Labrys noticed the failure, in nanoseconds. */
  since: v.optional(number),
  /** The assertion, panic, exception or error that the process printed. */
  message: v.optional(string),
  /** The fault that had damaged or denied a resource of the node, if any. */
  fault: v.optional(string),
};

const ofEnd = {
  ...ofOutput,
  /** True if the client of the system under test is faulty, in which case a violation proves nothing. */
  faultyClient: v.optional(flag),
};

const anyAnnotation = v.variant('name', [
  // Records the start of a phase.
  annotation('phase', {
    what: oneOf('main', 'healing', 'final', 'end'),
    ...optionalDetails({
      /**
       * Each client is assigned to one node. This maps each node to the time, in nanoseconds, at which one of its
       * clients first used a different node. It is set only for the phase `end`.
       */
      usedOthersSince: v.optional(mapOf(number)),
      /**
       * The messages of the errors that are recorded as `fail` although the system did not refuse the operation, such
       * as the errors of reads and of broken connections. It is set only for the phase `end`. If this or another list of
       * messages has 5,000 entries or more, each also stands for the messages that differ from it only in ids.
       */
      unexpectedErrors: v.optional(list(string)),
      /**
       * The messages of the errors that are recorded as `info` although they are normal. It is set only for the phase
       * `end`.
       */
      routineErrors: v.optional(list(string)),
      /**
       * The errors that no operation in the history shows: failures to open a client, whose `what` is `connect`, and
       * errors that an operation has overcome. Times are in nanoseconds. It is set only for the phase `end`.
       */
      hiddenErrors: v.optional(
        list(record({ what: string, node: string, time: number, until: number, message: string })),
      ),
      /**
       * Says for each of these messages whether the system expects the error. The patterns in the plan cannot tell,
       * because a secret was masked in the message or in a pattern. It is set only for the phase `end`.
       */
      maskedErrors: v.optional(list(record({ message: string, isExpected: flag }))),
      /** The messages of the errors that a client threw as a `Violation`. It is set only for the phase `end`. */
      violatingErrors: v.optional(list(string)),
      /**
       * The errors that no fault excuses, each with the status of its response if it has one. It is set only for the phase
       * `end`.
       */
      surpriseErrors: v.optional(list(record({ message: string, status: v.optional(number) }))),
      /**
       * The time in nanoseconds at which the check of the recovery came to a result, if it did. It is set only for the phase
       * `end`.
       */
      recoveryCheckedAt: v.optional(number),
    }),
  }),
  // These three annotations record that a fault was injected, found no target, or was healed.
  annotation('fault', optionalDetails(ofInjection)),
  annotation(
    'skipped',
    optionalDetails({
      ...ofInjection,
      /** True if the fault had already acted on the cluster. It had been undone when the annotation was recorded. */
      undone: v.optional(flag),
    }),
  ),
  annotation('heal', optionalDetails(ofScheduledFault)),
  // Records an action on nodes, taken either by a multi-step fault or by the harness itself, which restarts and repairs
  // nodes. Only the steps of a fault have the detail `fault`.
  annotation(
    'step',
    optionalDetails({
      fault: ofScheduledFault.fault,
      number: ofScheduledFault.number,
      /**
       * The name of the fault that has the same effect as this step. For example, it is `partition` if the step blocks
       * a link.
       */
      actsAs: v.optional(string),
      /**
       * True if the node's data will be empty the next time it starts, so that it joins the cluster as a new member.
       */
      replacesMember: v.optional(flag),
      /** True if another member's list has shown that a requested change of the node's membership has happened. */
      confirmsChange: v.optional(flag),
    }),
  ),
  // Records how the simulated links, disks and processes behave throughout the run, even when no fault is active.
  annotation('conditions', {
    details: record({
      /** The least time that a message takes, and the most that is added to it at random, in milliseconds. */
      delayMs: number,
      jitterMs: number,
      /** The fractions of the datagrams that are lost, and that arrive twice. */
      lossFraction: number,
      duplicateFraction: number,
      /** The time that a sync takes, in milliseconds. */
      syncMs: number,
      /** The fraction of a Node program's socket writes whose data arrives in two parts. */
      splitFraction: v.optional(number),
      /** The fraction of a Node program's thread pool jobs that have to wait for a CPU. */
      slowJobFraction: v.optional(number),
    }),
  }),
  // Records that the simulation began to delay a message or a node's syncs, apart from any fault. For a message, the
  // nodes are its sender and its receiver.
  annotation('delay', {
    details: record({
      /** What is delayed. With `connection`, a message is delayed and its sender sees the connection break. */
      of: oneOf('message', 'connection', 'sync'),
      /** The time by which the delay is over, in nanoseconds. */
      until: number,
    }),
  }),
  // Records a failure. If the details include `evidence`, a fault could not be injected. Otherwise, the whole run
  // failed.
  annotation('failed', optionalDetails({ ...ofInjection, ...ofEnd })),
  annotation('interrupted', optionalDetails(ofEnd)),
  annotation('role', {
    details: record({
      /**
       * The node's role. It is either `leader` or one of the system's own roles. It is `other` if the node reported
       * only that it is not the leader.
       */
      role: string,
      term: v.optional(number),
      /**
       * The time of the previous poll of a real node, in nanoseconds. The node became the leader between then and the
       * annotation's own `time`.
       */
      since: v.optional(number),
    }),
  }),
  // Records that Labrys has started a real node again, for whatever reason. The node may not be ready yet.
  annotation('start', {
    details: record({
      /** The time at which Labrys began to start the node, in nanoseconds. */
      since: number,
    }),
  }),
  // Records that a process of a node failed, and that no fault excuses this.
  annotation(
    'crash',
    optionalDetails({
      ...ofExit,
      /** A name that is the same for every occurrence of this crash, such as `SIGSEGV in append_entry`. */
      title: v.optional(string),
      /** The function that failed, and its source line. */
      place: v.optional(string),
      /** A clause that says why a native crash has no stack. */
      whyNoStack: v.optional(string),
      /** True if the node kept running, because only a thread or a child process failed. */
      isRunning: v.optional(flag),
      /** True if the node exited before it had become ready. */
      isStarting: v.optional(flag),
    }),
  ),
  // Records that a process of a node ended on purpose, and that a fault excuses this.
  annotation(
    'stop',
    optionalDetails({
      ...ofExit,
      /** The version that the node declined to start with, if that was the reason. */
      release: v.optional(oneOf('old', 'new')),
    }),
  ),
  // Records the result of a progress check. Its nodes are the quorum.
  annotation('progress', {
    details: record({
      /** The time at which the faults were frozen, in nanoseconds. */
      since: number,
      /** `left behind` means that the quorum served clients, but one of its members did not. */
      outcome: oneOf('served', 'stalled', 'left behind'),
      /** The failures of the nodes outside the quorum. */
      failures: oneOf('clean failures', 'partial failures'),
    }),
  }),
  // Records that a node that had crashed is ready again.
  annotation('restarted', {}),
  annotation('size', {
    details: record({
      /** The private memory of the node's processes, in bytes. */
      memory: number,
      /** The disk space that the node's data occupies, in bytes. */
      disk: number,
    }),
  }),
  // Records the version with which a node started during an upgrade test.
  annotation('version', {
    details: record({
      release: oneOf('old', 'new'),
      /** The version that the node reported. */
      version: v.optional(string),
      /** The time at which the node was started, in nanoseconds. */
      since: v.optional(number),
    }),
  }),
  // Records that a check found a violation while the run was in progress.
  annotation(
    'violation',
    optionalDetails({
      /** The name of the check, such as `reports of the nodes`. */
      check: v.optional(string),
      /** The kind of violation, such as `two leaders`. */
      kind: v.optional(string),
      /** The time at which the violation occurred, in nanoseconds, if that was before the annotation was recorded. */
      since: v.optional(number),
      /** The text of `what`, split into Labrys' own words and quotations from the system under test. */
      parts: v.optional(list(Part)),
      /** True if `what` consists of complete sentences. Otherwise it is a clause. */
      isSentence: v.optional(flag),
      /** Additional information from the node's report, such as a stack trace. */
      details: v.optional(string),
    }),
  ),
  // Records that the check named in `what` found no violation during the run.
  annotation(
    'checked',
    optionalDetails({
      valid: v.optional(v.union([flag, v.literal('unknown')])),
      /** The reason why the check could not reach a verdict. */
      reason: v.optional(string),
      /** Set if the check could not interpret what a node had reported. */
      reasonKind: v.optional(oneOf('malformed operation', 'unsupported operation')),
      /** True if the check has no verdict because something went wrong, and not because too little was tested. */
      isSuspicious: v.optional(flag),
      facts: v.optional(mapOf(v.union([string, figure]))),
    }),
  ),
  // Declares the user-defined property named in `what`, or records an evaluation of the assertion with that name.
  // Invariants and commands are only declared here. Each of their evaluations is recorded as an operation that has the
  // property's name, and whose output is `true` or `{"violated": text}`.
  annotation('property', {
    details: record({
      kind: oneOf('always', 'eventually', 'sometimes'),
      /**
       * Where the property comes from. With `log`, the property stands for a rarely executed code path of the system,
       * and a line in a node's log shows that the path was taken.
       */
      source: oneOf('invariant', 'command', 'assertion', 'log'),
      /** True if some of the nodes' output could not be searched for the log line that indicates this property. */
      isLogIncomplete: v.optional(flag),
      /** True if the invariant must be evaluated for each key. */
      forEachKey: v.optional(flag),
      /** The time between the end of the faults and the evaluation of the invariant, in milliseconds. */
      withinMs: v.optional(number),
      /** Whether the assertion's condition was true. This field is absent in a declaration. */
      holds: v.optional(flag),
      /** The number of identical evaluations that this annotation represents. The default is 1. */
      count: v.optional(number),
      /** The time at which the first of the counted evaluations was seen, in nanoseconds. */
      since: v.optional(number),
      /** The details of a failed assertion, as JSON. */
      seen: v.optional(string),
      /** The location of the assertion in the source code. */
      location: v.optional(string),
    }),
  }),
  // These two annotations record that a client program failed, or that it missed a deadline during a fault.
  annotation('client failure', optionalDetails(ofOutput)),
  annotation('client late', {}),
  // Records that the client has no method for the operation named in `what`.
  annotation('left out', {}),
  // Records that a node printed the text in `what`, which is a condition of a known problem.
  annotation('printed', {
    details: record({
      /** The time at which the text was first printed, in nanoseconds. */
      since: number,
    }),
  }),
  // Records that operations failed with a particular error, and how often. Only errors that the user can probably fix
  // are recorded this way.
  annotation('errors', {}),
  // Records that the harness was too busy to measure times precisely.
  annotation(
    'coarse',
    optionalDetails({ p99Ms: v.optional(number), maxMs: v.optional(number), coarse: v.optional(flag) }),
  ),
  // Records an earlier period in which the machine was short of CPU time, or stood still.
  annotation('busy', {
    details: record({
      /** The beginning of the period, in nanoseconds. */
      since: number,
      /** The end of the period, in nanoseconds. */
      until: number,
      /** The least factor by which processes ran slower than on an idle machine. It is absent for a stall. */
      slowdown: v.optional(number),
    }),
  }),
  // Records that a simulation was not deterministic: rerunning its first part produced different events.
  annotation('unrepeatable', {}),
  // Labrys never writes this annotation, but converts every unrecognized annotation to it when reading a history.
  annotation('other', {}),
]);

/** A line of `history.jsonl` that records an event other than an operation. Its `name` identifies the kind of event. */
export const Annotation: Schema<Annotation> = anyAnnotation;
export type Annotation = Readonly<v.InferOutput<typeof anyAnnotation>>;

export type AnnotationName = Annotation['name'];
export type AnnotationNamed<Name extends AnnotationName> = Extract<Annotation, { readonly name: Name }>;

/** The fields that the caller supplies for an annotation, apart from its name and description. */
type AnnotationExtra<Name extends AnnotationName> = Omit<
  AnnotationNamed<Name>,
  'index' | 'time' | 'type' | 'name' | 'what'
>;

/** The arguments with which each kind of annotation is recorded. */
export type AnnotationArguments<Names extends AnnotationName = Exclude<AnnotationName, 'other'>> = {
  [Name in Names]: object extends AnnotationExtra<Name>
    ? [name: Name, what: AnnotationNamed<Name>['what'], extra?: AnnotationExtra<Name>]
    : [name: Name, what: AnnotationNamed<Name>['what'], extra: AnnotationExtra<Name>];
}[Names];

/** Returns the annotations that have one of these names, in their original order. */
export const annotationsNamed = <Name extends AnnotationName>(
  annotations: readonly Annotation[],
  ...names: Name[]
): AnnotationNamed<Name>[] =>
  annotations.filter((one): one is AnnotationNamed<Name> => names.includes(one.name as Name));

/**
 * Returns whether annotations with this name record the role or the size of a node. A long test has very many of them,
 * and neither a checker nor a count of operations depends on them.
 */
export const isObservation = (name: string): boolean => name === 'role' || name === 'size';

/** Returns the annotation that records the start of a phase, or undefined if the run did not get that far. */
export const phaseAnnotation = (
  annotations: readonly Annotation[],
  phase: AnnotationNamed<'phase'>['what'],
): Annotation | undefined => annotations.find((one) => one.name === 'phase' && one.what === phase);

/** A history with its annotations, as returned by {@link withKnownAnnotations}. */
export type ReadHistory = Omit<knossos.ReadHistory, 'marks'> & {
  readonly annotations: readonly Annotation[];
};

/** Converts each annotation of a history that was read from a file, using {@link knownAnnotation}. */
export const withKnownAnnotations = ({ marks, ...read }: knossos.ReadHistory): ReadHistory => ({
  ...read,
  annotations: marks.map(knownAnnotation),
});

/**
 * Converts an annotation from a history file, which may have been written by another program.
 * This function never throws. It drops any detail of the wrong type, and gives the name `other` to an annotation that
 * is unrecognized or is missing a required detail.
 */
export function knownAnnotation(recorded: knossos.Mark): Annotation {
  const first = v.safeParse(Annotation, recorded);
  if (first.success) return first.output;
  const wrong = new Set(first.issues.map(({ path }) => path?.[1]?.key));
  const details = Object.entries(recorded.details ?? {}).filter(([field]) => !wrong.has(field));
  const second = v.safeParse(Annotation, { ...recorded, details: Object.fromEntries(details) });
  if (second.success) return second.output;
  const { details: _details, ...common } = recorded;
  return { ...common, name: 'other' };
}

export const ANNOTATION_NAMES: ReadonlySet<string> = new Set(
  anyAnnotation.options.map(({ entries }) => entries.name.literal),
);

/** Returns when these nodes were ready again after a crash that was recorded at `time`. Times are in nanoseconds. */
export function restartAfter(
  annotations: readonly Annotation[],
  crashed: readonly string[] = [],
  time: number,
): number | undefined {
  const at = (i: number): Annotation => annotations[i] as Annotation;
  for (let i = lowerBound(0, annotations.length, (one) => at(one).time < time); i < annotations.length; i++)
    if (at(i).name === 'restarted' && crashed.every((node) => at(i).nodes?.includes(node) ?? true))
      return at(i).time;
  return undefined;
}
