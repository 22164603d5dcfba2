/**
 * The entry point for writing a protocol, as in `import { NotApplied, type Host } from 'labrys/kit'`. It depends only
 * on the language itself, and needs none of Node's types.
 */
export * from './kit.ts';
export {
  highestProposal,
  paxosRules,
  type PaxosAcceptor,
  type PaxosRuleMessages,
  type PaxosRuleOptions,
} from './protocol-rules/paxos.ts';
export {
  raftRules,
  type RaftEntry,
  type RaftLog,
  type RaftRuleMessages,
  type RaftRuleOptions,
} from './protocol-rules/raft.ts';
export {
  twoPhaseCommitRules,
  type TwoPhaseCommitRuleMessages,
  type TwoPhaseCommitRuleOptions,
} from './protocol-rules/two-phase-commit.ts';
export { quorum } from './quorum.ts';
export { withRules, type DiskProgress, type Rules, type RuleSettings } from './rules.ts';
export { entriesUntilSnapshot, StateMachine, type Command } from './state-machine.ts';
export { stateMachineClient, type StateMachineOperations } from './state-machine-client.ts';
export { StoredVersions } from './stored-versions.ts';
export { withTimeout } from './timeout.ts';
export { isAfter, majorityOf } from './versions.ts';
