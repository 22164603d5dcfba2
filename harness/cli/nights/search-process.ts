/** The program of a process that runs one simulated test after another. See `Searchers` in search.ts. */
import type { Mark } from 'knossos-js';
import { injectedFaults, recordedFaults } from '../../record/recorded-faults.ts';
import { signaturesOf } from '../../report/nights/signature.ts';
import { divideSwarm, isBudgetSpent, type Work } from '../divide-swarm.ts';
import { prepare } from '../prepare.ts';
import { resultOfSimulated, simulateTest } from '../simulate.ts';
import type { SearchRequest, Tried } from './search.ts';

// An error ends this process. `labrys test` with the same seed then explains it.
process.on(
  'message',
  (request: SearchRequest) => void tryTests(request).then((tried) => process.send?.(tried)),
);
process.on('disconnect', () => process.exit());

async function tryTests({ system, options, test }: SearchRequest): Promise<readonly Tried[]> {
  const tried: Tried[] = [];
  const parts = divideSwarm(options);
  const done: Work[] = [];
  for (const part of parts) {
    // `labrys test` skips the same tests, so it could not repeat a violation in one of them.
    if (part !== parts.at(-1) && options.time === undefined && isBudgetSpent(done)) continue;
    const prepared = await prepare(system, part);
    const run = await simulateTest(prepared);
    const result = resultOfSimulated(prepared, run);
    const ofPrograms = prepared.system.simulation === undefined;
    done.push({ events: run.events, operations: run.history.length, ofPrograms });
    const roles = run.marks.filter(({ name }) => name === 'role');
    tried.push({
      verdict: result.verdict,
      signatures: signaturesOf({ ...prepared.plan, night: { name: '', test } }, result),
      seconds: result.metrics.seconds,
      elections: roles.filter(({ details }) => details?.['role'] === 'leader').length,
      faults: injectedFaults(recordedFaults(run.marks)).map(({ name }) => name),
      states: statesOf(roles),
    });
    if (result.verdict === 'violation') break;
  }
  return tried;
}

/** The combinations of roles that the nodes have had, whichever node had which: `candidate,follower,leader`. */
function statesOf(changes: readonly Mark[]): readonly string[] {
  const roles = new Map<unknown, string>();
  const states = changes.map(({ nodes, details }) =>
    [...roles.set(nodes?.[0], String(details?.['role'])).values()].toSorted().join(),
  );
  return [...new Set(states)];
}
