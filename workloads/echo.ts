import { ILLEGAL, linearizable, type Model } from 'knossos-js';
import { printJson } from 'knossos-js/results';
import type { Invocation, Workload } from '../harness/workload.ts';

export type EchoOps = {
  echo: { in: number; out: number };
};

/** A stateless object: the output must equal the input. So nodes that never replicate, or forget everything, pass. */
const echoModel: Model<EchoOps, null> = {
  name: 'echo',
  initial: null,
  readOnly: () => true,
  step: (state, { outcome, input, output }) => (outcome !== 'ok' || output === input ? state : ILLEGAL),
  explain: (_, { input, output }) => `${printJson(output)} is not ${input}`,
};

const echo: Workload<EchoOps> = {
  name: 'echo',
  about: 'sends a value and expects the same value back; a first test for a new client',
  defaults: {},
  reads: ['echo'],
  main: () => echoes(1, Infinity),
  final: () => echoes(-50, 50),
  checkers: () => [linearizable(echoModel)],
};

export default echo;

/** Uses 100 keys. Each is checked separately, which keeps counterexamples short. */
function* echoes(from: number, count: number): Iterable<Invocation<EchoOps>> {
  for (let i = 0; i < count; i++) yield { f: 'echo', key: `e${i % 100}`, value: from + i };
}
