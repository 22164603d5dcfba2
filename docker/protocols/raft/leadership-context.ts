import type { Host } from 'labrys/kit';
import type { Bug } from './bugs.ts';
import type { Log } from './log.ts';
import type { RaftMessages } from './messages.ts';

/** What a {@link Leadership} uses of its server. */
export interface LeadershipContext {
  readonly host: Host<RaftMessages>;
  readonly log: Log;
  readonly bug: Bug | undefined;
  /** The maximum number of unanswered AppendEntries messages per follower. */
  readonly pipeline: number;
  /** The maximum number of entries per message. */
  readonly batch: number;
  /** Transfer the leadership after this many milliseconds. 0: never. */
  readonly transferMs: number;
  /** The factor of all times. More than 1 in a large cluster. */
  readonly slowdown: number;
  commitIndex(): number;
  advanceCommitIndex(index: number): void;
  /** Called with the term of each reply. A higher term ends the leadership. */
  observeTerm(term: number): void;
  /** Called when the leader has been removed from the configuration. */
  stepDown(): void;
}
