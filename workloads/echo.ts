import { anomaly, defineChecker, print, subject } from 'knossos-js/authoring';
import type { Invocation, Workload } from '../harness/workload.ts';
import { verdictOn } from './rules/verdict-on.ts';

export type EchoOps = {
  echo: { in: number; out: number };
};

const sameValues = defineChecker({
  name: 'echo',
  operations: {
    echo: {
      values: ({ input, output }) => [
        ['written', input],
        ['read', output],
      ],
    },
  },
  isSafety: true,
  check: (history) =>
    verdictOn(
      'echo',
      [...history]
        .filter(({ outcome, input, output }) => outcome === 'ok' && output !== input)
        .map((one) =>
          anomaly(
            'wrong echo',
            [one],
            `${subject(one)} sent ${print(one.input)} and received ${print(one.output)}.`,
          ),
        ),
    ),
});

const echo: Workload<EchoOps> = {
  name: 'echo',
  about: 'sends a value and expects the same value back; useful as the first test of a new client',
  defaults: {},
  reads: ['echo'],
  storesNothing: 'An echo needs neither stored data nor other nodes',
  main: () => echoes(1, Infinity),
  final: () => echoes(-50, 50),
  checkers: () => [sameValues],
};

export default echo;

function* echoes(from: number, count: number): Iterable<Invocation<EchoOps>> {
  for (let i = 0; i < count; i++) yield { f: 'echo', key: `e${i % 100}`, value: from + i };
}
