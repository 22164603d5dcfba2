/**
 * The functions that a process and its {@link Child} can call on each other. Arguments and results are sent as JSON.
 */
import type { Test } from '../plan/command-line.ts';
import type { NodeState } from '../runtime.ts';
import type { CheckRequest, Judged } from './check-run.ts';
import type { Observer } from './run-test.ts';
import type { FinishedPart, PartRequest, RealSwarmOptions } from './swarm-part.ts';
import type { Selected, Trial } from './try-one.ts';

export interface ChildFunctions {
  /**
   * Runs {@link testSystem} in the child. If `waitsForParent` is set, the child calls
   * {@link ParentFunctions.beforeLoad}. In the result, `isCutShort` is true if the run was interrupted before its
   * history was complete, and no node had crashed by then.
   */
  test(
    request: Test &
      RealSwarmOptions & {
        readonly waitsForParent?: boolean;
        readonly selected?: Selected;
      },
  ): Promise<Judged & { readonly isCutShort: boolean }>;
  /** Runs {@link runPart} in the child, which calls `print`, `update` and `onVerdict` in the parent. */
  runPart(request: PartRequest): Promise<FinishedPart>;
  /** Discards the run of {@link ChildFunctions.runPart}, and any later one. See {@link EngineOptions.interrupts}. */
  discardPart(): void;
  /** Runs one simulated test in memory. See {@link SearchWorker.tryTest}. */
  tryTest(
    request: Test & { readonly isDistrusted: boolean; readonly isHelper: boolean },
  ): Promise<{ readonly tried: Trial; readonly isDistrusted: boolean }>;
  /** Plans a test, and returns the secrets that are known afterward, even if the test is invalid. */
  secretsOf(test: Test): Promise<readonly string[]>;
  /** Runs {@link checkRun} in the child. */
  check(request: CheckRequest): Promise<Judged>;
  /** Runs {@link shrinkRun} in the child. */
  shrink(request: ShrinkRequest): Promise<Judged>;
  /** Performs an action on a node of the test's cluster. This is allowed only before the load begins. */
  control(node: string, action: NodeAction): Promise<NodeState | void>;
  /** Stops any run in progress as if Ctrl-C had been pressed, and then exits the process. */
  end(): void;
}

export interface ParentFunctions extends Required<Pick<Observer, 'print' | 'update' | 'onVerdict'>> {
  /** Runs an installer for the child, whose namespaces have no access to the network. See {@link installVersions}. */
  install(version: string, command: readonly string[]): Promise<void>;
  /**
   * Called when the test has created a directory with this name in its `results` directory. If the child is killed, the
   * parent needs the test's secrets in order to mask the nodes' logs.
   */
  onStart(run: string, secrets: readonly string[]): void;
  /** Called when the test has recorded a violation, before it removes its cluster and writes its report. */
  onViolation(): void;
  /** Called when all nodes are ready. The load begins once the returned promise resolves. */
  beforeLoad(nodes: readonly ReadyNode[]): Promise<void>;
}

export interface ShrinkRequest {
  readonly folder: string;
  /** The results directory in which the smallest run is recorded. */
  readonly results: string;
  /**
   * The time limit in milliseconds. For real nodes, the default is 30 minutes. By default, a simulated run is shrunk
   * completely, so that the result does not depend on the speed of the machine.
   */
  readonly budget?: number;
  /**
   * True if the run may load files from outside this project, for example because the caller started the run itself.
   */
  readonly isTrusted?: boolean;
}

export type NodeAction = 'start' | 'kill' | 'pause' | 'resume' | 'state';

export interface ReadyNode {
  readonly name: string;
  /** The node's addresses, keyed by the names of the system's ports. Simulated nodes have no addresses. */
  readonly addresses: Readonly<Record<string, string>>;
}

/** An error in the form in which the child sends it to the parent. */
export interface Failure {
  readonly message: string;
  readonly hint: string | undefined;
  /** True if the error was caused by an invalid option, or by an invalid file that an option refers to. */
  readonly isUsageError: boolean;
}
