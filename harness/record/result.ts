import * as v from 'valibot';
import {
  command,
  figure,
  flag,
  fromZero,
  list,
  mapOf,
  number,
  oneOf,
  record,
  string,
  type TypeOf,
  wholeFrom,
} from '../support/schema.ts';
import { ProblemDescription } from './plan.ts';
import { Anomaly, Key, MapLine, Part, Verdict } from './verdict.ts';

/**
 * The verdict of a run. It is `violation` if a check found a violation, and `pass` if all checks succeeded and there is
 * enough evidence. It is `could-not-run` if the machine, the system or a fault failed, and `undecided` in all other
 * cases.
 */
export const RunVerdict = oneOf('pass', 'violation', 'undecided', 'could-not-run');
export type RunVerdict = TypeOf<typeof RunVerdict>;

const ofOperation = {
  id: number,
  process: number,
  /** The number of the operation's session. It is absent if it equals the process number. */
  session: v.optional(number),
  /** The node that responded or, if that is unknown, the node that the request was sent to. */
  node: v.optional(string),
  f: string,
  key: v.optional(Key),
  input: v.optional(v.unknown()),
  output: v.optional(v.unknown()),
  /**
   * True if an output of `null` means "not found". If this field is absent and the operation has an input, `null` is
   * treated as a plain acknowledgment.
   */
  foundNothing: v.optional(flag),
  outcome: oneOf('ok', 'fail', 'info'),
  call: number,
  /** The time at which the operation returned. It is absent if the outcome is unknown. */
  return: v.optional(number),
};

/** An operation as it is displayed in a result. Times are in seconds since the run began. */
export const ShownOperation = record(ofOperation);
export type ShownOperation = TypeOf<typeof ShownOperation>;

/**
 * The interval of a fault, from the start of its injection until it was fully healed. Times are in seconds since the
 * run began.
 */
export const FaultInterval = record({
  name: string,
  what: string,
  nodes: list(string),
  from: number,
  to: v.optional(number),
  /** The runtime capabilities that the fault uses, such as `cut`. This field is absent if the annotation has none. */
  needs: v.optional(list(string)),
  /**
   * The time at which the nodes were restarted, if the fault keeps them down until it is healed. They were ready again
   * at `to`.
   */
  restart: v.optional(number),
});
export type FaultInterval = TypeOf<typeof FaultInterval>;

/** A node that became the leader. Times are in seconds since the run began. */
const Election = record({
  node: string,
  term: v.optional(number),
  /** The time at which the node was first seen to lead. */
  at: number,
  /** The earliest time at which the node may have been elected. It is absent if `at` is exact. */
  since: v.optional(number),
});
export type Election = TypeOf<typeof Election>;

/** A node that was started again, with the time in seconds since the run began. */
const Restart = record({ node: string, at: number });
export type Restart = TypeOf<typeof Restart>;

/**
 * The events that led up to a violation. They consist of the operations on the violated key, and the faults around
 * those operations. Times are in seconds since the run began.
 */
export const LeadUp = record({
  key: v.optional(Key),
  /** The time at which the violation was observed. */
  at: number,
  operations: list(
    record({
      ...ofOperation,
      /** The time at which the operation returned, or at which its client gave up. */
      end: number,
      /** The reason why the operation failed, or why its outcome is unknown. */
      error: v.optional(string),
    }),
  ),
  omittedOperations: fromZero,
  /**
   * True if the report shows this list of events instead of a diagram of the clients' operations. That is the case if
   * some of the workload's operations are invoked by nodes rather than by clients.
   */
  replacesFigure: v.optional(flag),
  /** The faults that overlapped the listed operations. */
  faults: list(FaultInterval),
  /**
   * The first few faults that occurred after the listed operations but before the violation. If no operations are
   * listed, these are the last few faults before the violation.
   */
  otherFaults: list(FaultInterval),
  omittedFaults: fromZero,
  /** The last lines of output from the command that failed. */
  lastLines: v.optional(list(string)),
  /** The requests that an application's actions sent for the key, each with its node. */
  requests: v.optional(list(record({ at: number, text: string }))),
});
export type LeadUp = TypeOf<typeof LeadUp>;

/** The name of the check that combines the results of all user-defined properties. */
export const PROPERTIES = 'properties';

/**
 * The result for one property. A property is an invariant, a command that checks something, or an assertion in the
 * program under test.
 */
export const PropertyResult = record({
  /** The name that the user gave the property. */
  name: string,
  kind: oneOf('always', 'eventually', 'sometimes'),
  /**
   * Where the property comes from. With `log`, the property stands for a rarely executed code path of the system. A log
   * line shows each time that the path is taken, and `evaluations` counts those lines.
   */
  source: oneOf('invariant', 'command', 'assertion', 'log'),
  /** The location in the source code, if the property is an assertion. */
  location: v.optional(string),
  /** The overall result for the property. An assertion that was `not reached` does not prevent a pass. */
  outcome: oneOf('held', 'violated', 'undecided', 'not reached'),
  /**
   * The number of evaluations that produced a result. For a `sometimes` property, it counts only evaluations in which
   * the condition was true.
   */
  evaluations: fromZero,
  /** The number of evaluations that took place after all faults had ended. */
  afterFaults: v.optional(fromZero),
  violations: fromZero,
  /**
   * The number of attempted evaluations that produced no result, for example because a service could not be reached.
   */
  errors: fromZero,
  /** A description of the first violation of the most common kind. */
  explanation: v.optional(string),
  /**
   * The different ways in which the property was violated, most common first. Violations have the same `kind` if they
   * differ only in their keys and numbers.
   */
  failures: v.optional(list(record({ kind: string, count: fromZero, example: string }))),
});
export type PropertyResult = TypeOf<typeof PropertyResult>;

export const Counterexample = record({
  /**
   * The name of the violated property, if it is a user-defined property. The report draws no diagram in that case,
   * because the operations alone do not demonstrate the violation.
   */
  property: v.optional(string),
  /**
   * The events that led up to the violation. They are included only for user-defined properties and workloads, and for
   * workloads with callbacks.
   */
  leadUp: v.optional(LeadUp),
  checker: string,
  anomaly: Anomaly,
  operations: list(ShownOperation),
  /**
   * A summary of the operations that were omitted because they would fill several screens, such as
   * `284 earlier adds, 1,204 in total`.
   */
  omitted: v.optional(string),
  /**
   * The checker tries to arrange the key's operations in a valid order. This is the longest valid sequence that it
   * found. Only the last few operations are included.
   */
  longestOrder: v.optional(
    record({
      length: number,
      /** The last operations in the sequence, each with the change that it made. */
      last: list(record({ operation: ShownOperation, change: string })),
      state: string,
    }),
  ),
  /** The forms of operations that the violation involves. This field is absent if only the usual ones were used. */
  forms: v.optional(
    record({
      /** The forms that the counterexample's operations used instead of the usual ones. */
      used: list(string),
      /**
       * The forms that occur in each of the run's listed `anomalies`, more often than chance explains. `share` is the
       * fraction of all operations that used the form.
       */
      suspects: list(record({ name: string, anomalies: fromZero, share: fromZero })),
    }),
  ),
  /** The faults that were active during the counterexample's operations, or shortly before them. */
  faults: list(FaultInterval),
  /** All other faults between the first and the last operation. This field is absent if there are none. */
  otherFaults: v.optional(list(FaultInterval)),
  /** The last election that may have preceded the last response, unless it was long before the first operation. */
  election: v.optional(Election),
  /** The same for the restarts of the node that gave that response. */
  restart: v.optional(Restart),
});
export type Counterexample = TypeOf<typeof Counterexample>;

export const EvidenceLine = record({
  what: string,
  required: string,
  seen: string,
  enough: flag,
});
export type EvidenceLine = TypeOf<typeof EvidenceLine>;

/** A group of errors whose messages differ only in numbers and ids. */
export const ErrorGroup = record({
  /** The message of the first error. */
  message: string,
  count: fromZero,
  /** The names of the operations, actions or checks that had this error. */
  operations: list(string),
  nodes: list(string),
  /** The time of the first error, in seconds since the run began. */
  first: number,
  /** For an error that prevents a pass, the declaration that would allow it, and where that belongs. */
  declaration: v.optional(string),
});
export type ErrorGroup = TypeOf<typeof ErrorGroup>;

/** Something that went wrong in a run: a kind of violation, or a reason why there is no verdict. */
export const Symptom = record({
  /** The end of its signature, such as `set-full/lost` or `no verdict/could not run`. */
  name: string,
  /** The known problem that it matches, if any. */
  known: v.optional(ProblemDescription),
  /** A description of one occurrence. It is set if this symptom is not known but others in the run are. */
  example: v.optional(string),
});
export type Symptom = TypeOf<typeof Symptom>;

export const Metrics = record({
  operations: fromZero,
  ok: fromZero,
  failed: fromZero,
  unknown: fromZero,
  overlappedFaults: fromZero,
  faults: fromZero,
  faultsConfirmed: fromZero,
  /**
   * The number of faults that were not injected, because they had no target or because a majority had to stay up. This
   * field is absent if there were none.
   */
  faultsSkipped: v.optional(fromZero),
  seconds: fromZero,
  /** The number of operations per second during the main phase. */
  operationsPerSecond: fromZero,
  /** The latencies of the `ok` operations, in milliseconds. */
  latencyMs: record({ p50: figure, p99: figure, max: figure }),
  checkMs: fromZero,
  /** The number of messages between nodes, including replies. This field is absent if messages were not recorded. */
  messages: v.optional(fromZero),
  /**
   * How a long history was divided for the check. If `overlap` is not 0, a violation was certain to be found only if its
   * keys were first used within that many operations of each other. This field is absent if the history was checked as
   * a whole. If it is present, `overlappedFaults` and the two quantiles of `latencyMs` are estimated from a sample.
   */
  parts: v.optional(record({ count: fromZero, overlap: fromZero })),
  /** The number of progress checks that had a result. This field is absent if there were none. */
  progressChecks: v.optional(fromZero),
  /** The longest period in which the system did not serve, unless it was short. */
  longestStall: v.optional(
    record({
      seconds: fromZero,
      /** A clause that describes the stall. */
      what: string,
      /** True if a progress check observed the stall, so that a quorum is known to have been healthy. */
      hadQuorum: flag,
    }),
  ),
  /** Statistics about sessions. This field is absent if no sessions were recorded. */
  sessions: v.optional(
    record({
      /** The number of sessions with at least one successful operation. */
      count: fromZero,
      /**
       * The number of times that a session switched nodes. Each operation is compared with the session's previous
       * operation of the same name, so a read is compared with the previous read.
       */
      moves: fromZero,
      /**
       * How many reads observed a write made through another node. A read counts if it returned the latest write to its
       * key, and that write came from a different session on a different node.
       */
      readsFromOtherNodes: fromZero,
    }),
  ),
});
export type Metrics = TypeOf<typeof Metrics>;

/**
 * The result of a run, which is stored in `result.json` and printed by `--json`. It is written and synced before the
 * report is rendered, so that an error in the report cannot change or lose the verdict.
 */
export const Result = record({
  schema: oneOf('labrys/result@3'),
  run: string,
  verdict: RunVerdict,
  /**
   * A one-sentence summary of the result, with the relevant names and numbers. For a violation, the text begins with
   * the {@link extent}.
   */
  sentence: string,
  /**
   * The main statement of `sentence`. It omits the extent that introduces a violation, and the caveat that follows a
   * pass. It is split into plain text and mentions of transactions, keys and values.
   */
  statement: list(Part),
  /**
   * A message that explains that this simulated run cannot be reproduced from its seed, and identifies the first event
   * that differed. The verdict still holds.
   */
  unrepeatable: v.optional(string),
  /**
   * The reason why the verdict is still preliminary. This field remains in the file if Labrys is stopped before it
   * confirms the verdict.
   */
  unconfirmed: v.optional(string),
  /** The extent of a violation, such as `20 % of acknowledged writes were lost (1,645 of 8,411)`. */
  extent: v.optional(string),
  /** The reason why the verdict is `undecided` or `could-not-run`. */
  reason: v.optional(string),
  /**
   * The category of `reason`. Either the run failed, a check was inconclusive, a particular piece of evidence is
   * missing, or the run exercised the system too little overall. In all but the last case, `sentence` includes the
   * reason.
   */
  reasonKind: v.optional(oneOf('run failed', 'check undecided', 'missing evidence', 'too little happened')),
  /**
   * True if the run is undecided because something went wrong, and not merely because it tested too little. A swarm or
   * a nightly run that includes such a test does not pass.
   */
  hasBadNews: v.optional(flag),
  /**
   * What went wrong. A name appears twice if only some of its occurrences are known. This field is absent if the run
   * passed.
   */
  symptoms: v.optional(list(Symptom)),
  /** The anomaly to display. It includes the complete operations, so it can be drawn without the history. */
  counterexample: v.optional(Counterexample),
  checks: list(Verdict),
  /** The user-defined properties, with violated properties first. This field is absent if there are none. */
  properties: v.optional(list(PropertyResult)),
  /**
   * The consistency map, which lists the other models that the history satisfies or violates, strongest first. For
   * registers, all weaker models are checked after a violation. For transactions, the verdict already includes the
   * isolation levels. Other kinds of object have no map.
   */
  map: v.optional(list(MapLine)),
  /** The evidence that the run was conclusive. */
  evidence: list(EvidenceLine),
  /**
   * Errors that the user can probably fix, most frequent first, in the form `174 × read: status 404`. The list includes
   * exceptions in client methods, and all errors of any operation that never succeeded.
   */
  errors: v.optional(list(string)),
  /**
   * The errors that neither a fault nor a declaration of the system explains. The list has the ten largest groups,
   * largest first. This field is absent if there are none.
   */
  unexplained: v.optional(list(ErrorGroup)),
  /**
   * The ten rarest kinds of outage that the faults excuse, rarest first. Labrys does not know how a fault causes an error, so
   * a bug may be among them.
   */
  explained: v.optional(list(ErrorGroup)),
  /**
   * The nodes and client programs that exited unexpectedly or failed in some other way. The list has the first failure
   * of each kind, and at most three entries.
   */
  lastOutput: v.optional(
    list(
      record({
        /** A description of the failure, such as `At 4.177 s, n2 crashed with exit code 1`. */
        what: string,
        /** The last lines of the process's output. */
        lines: list(string),
      }),
    ),
  ),
  /** Every version that each node ran, in chronological order. This field is set only with `--nemesis upgrade`. */
  versions: v.optional(
    list(
      record({
        node: string,
        release: oneOf('old', 'new'),
        /** The version that the node reported, or its container image if it reported none. */
        version: v.optional(string),
        /**
         * The time at which this version was started, in seconds since the run began. It is 0 for each node's first
         * version.
         */
        from: number,
      }),
    ),
  ),
  metrics: Metrics,
  /** The software versions that are recorded in the plan. */
  environment: mapOf(string),
  /** The command that reproduces the run. It is empty for a history file that another tool recorded. */
  reproduce: command,
  /** The command that checks the history again. */
  recheck: command,
  /**
   * The list of bugs of a swarm that went on after a violation. Only the output of `--json` has it. `tests` has the numbers of
   * the tests that show a bug, and `run` and `reproduce` refer to the shortest of them.
   */
  bugs: v.optional(
    list(
      record({
        title: string,
        explanation: string,
        tests: list(wholeFrom(1)),
        isOneCause: flag,
        run: string,
        reproduce: command,
      }),
    ),
  ),
  /** The files in the run's directory, keyed by purpose. */
  files: mapOf(string),
});
export type Result = TypeOf<typeof Result>;
