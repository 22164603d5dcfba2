/** The program of a process that runs one simulated test after another. See `Searchers` in search.ts. */
import type { Mark } from 'knossos-js';
import { injectedFaults, recordedFaults } from '../record/recorded-faults.ts';
import { signaturesOf } from '../report/trend/signature.ts';
import { simulateSwarm, type SwarmTest } from '../run/simulate.ts';
import type { SearchRequest, Tried } from './search.ts';

// An error ends this process. `labrys test` with the same seed then explains it.
process.on(
  'message',
  (request: SearchRequest) => void tryTests(request).then((tried) => process.send?.(tried)),
);
process.on('disconnect', () => process.exit());

const tryTests = ({ system, options, test }: SearchRequest): Promise<readonly Tried[]> =>
  Array.fromAsync(simulateSwarm(system, options), (one) => summaryOf(one, test));

function summaryOf({ prepared, run, result }: SwarmTest, test: string): Tried {
  const roles = run.marks.filter(({ name }) => name === 'role');
  return {
    verdict: result.verdict,
    signatures: signaturesOf({ ...prepared.plan, night: { name: '', test } }, result),
    seconds: result.metrics.seconds,
    elections: roles.filter(({ details }) => details?.['role'] === 'leader').length,
    faults: injectedFaults(recordedFaults(run.marks)).map(({ name }) => name),
    states: statesOf(roles),
  };
}

/** The combinations of roles that the nodes have had, whichever node had which: `candidate,follower,leader`. */
function statesOf(changes: readonly Mark[]): readonly string[] {
  const roles = new Map<unknown, string>();
  const states = changes.map(({ nodes, details }) =>
    [...roles.set(nodes?.[0], String(details?.['role'])).values()].toSorted().join(),
  );
  return [...new Set(states)];
}
