import type { Features, Members } from '../../harness/fault.ts';
import type { Cluster, Node } from '../../harness/runtime.ts';
import type { Leader } from '../../harness/system.ts';
import type { Time } from '../../harness/time.ts';

/** A running cluster in which faults are tested. */
export interface Testbed extends AsyncDisposable {
  readonly cluster: Cluster;
  readonly time: Time;
  leaders?(): Promise<readonly Leader[]>;
  /** The role of each node. */
  readonly roles?: Readonly<Record<string, string>>;
  /** Present if the membership can be changed. */
  readonly members?: Members;
  /** Present if the system has admin operations. */
  readonly adminOperations?: Features['admin'];
  /** Present if the system has failpoints. */
  readonly armFailpoint?: (node: Node, name: string) => Promise<void>;
  /** Start a killed node and wait until it is ready. */
  restart(node: Node): Promise<void>;
}
