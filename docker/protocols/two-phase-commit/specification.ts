import type { Specification } from 'knossos-js';

type Participant = 'working' | 'prepared' | 'committed' | 'aborted';

/** The messages of the original are left out: one has been sent exactly if its sender has reached the state. */
interface State {
  readonly tm: 'init' | 'committed' | 'aborted';
  readonly rm: Readonly<Record<string, Participant>>;
}

const withRm = (state: State, node: string, value: Participant): State[] => [
  { ...state, rm: { ...state.rm, [node]: value } },
];

/**
 * One transaction, after the module TwoPhase (Gray and Lamport 2006). TM is the coordinator, and an RM is a participant. A node may
 * record a decision again, after a restart or a repeated message.
 */
const twoPhase: Specification<State> = {
  name: 'TwoPhase',
  initial: (nodes) => [{ tm: 'init', rm: Object.fromEntries(nodes.map((node) => [node, 'working'])) }],
  actions: {
    RMPrepare: (state, { node }) => (state.rm[node] === 'working' ? withRm(state, node, 'prepared') : []),
    TMCommit: (state) =>
      state.tm === 'committed' ||
      (state.tm === 'init' && Object.values(state.rm).every((rm) => rm === 'prepared'))
        ? [{ ...state, tm: 'committed' }]
        : [],
    RMCommit: (state, { node }) => (state.tm === 'committed' ? withRm(state, node, 'committed') : []),
    // RMChooseToAbort or RMRcvAbortMsg.
    RMAbort: (state, { node }) =>
      state.rm[node] === 'working' || state.tm === 'aborted' ? withRm(state, node, 'aborted') : [],
  },
  // TMAbort. With presumed abort, a coordinator that crashes has aborted without a record.
  unrecorded: (state) => (state.tm === 'init' ? [{ ...state, tm: 'aborted' }] : []),
  invariants: {
    TCConsistent: ({ rm }) =>
      !(Object.values(rm).includes('committed') && Object.values(rm).includes('aborted')),
  },
};

export default twoPhase;
