import { isDeepStrictEqual } from 'node:util';
import type { Plan } from '../../plan/plan.ts';
import { formatName } from '../format.ts';
import { html, type Html } from '../html.ts';
import type { RunFiles } from '../run-files.ts';
import { firstDifference } from '../../nightly/origin/first-difference.ts';

/** Whether the tested code differs between two runs, and in the simulation where that first took effect. */
export function code(a: RunFiles, b: RunFiles): Html {
  const isExact = a.history && b.history && isSameSimulation(a.plan, b.plan);
  const difference = isExact && firstDifference(a, b, ['in A', 'in B']);
  return html`<section class="card" id="code">
    <h2>Code</h2>
    <p><b>${sentence(a.plan, b.plan, Boolean(difference))}</b></p>
    ${isExact && html`<p>${difference ?? 'All events of both simulated runs are the same.'}</p>`}
  </section>`;
}

function sentence({ versions: a }: Plan, { versions: b }: Plan, eventsDiffer: boolean): string {
  const changed = (name: string, label: string): string[] => {
    const [before, after] = [a[name], b[name]];
    return before === undefined || after === undefined || before === after
      ? []
      : [`${label} ${formatName(before, 80)} in A, ${formatName(after, 80)} in B`];
  };
  const changes = [
    ...changed('commit', 'commit'),
    ...changed('system', 'version'),
    ...changed('labrys', 'Labrys'),
    ...changed('labrysCommit', 'Labrys'),
  ];
  if (changes.length > 0) return `The code changed: ${changes.join('; ')}.`;
  if (eventsDiffer)
    return 'The code changed, or it uses time or random numbers from outside the simulation: the same settings and seed gave other events.';
  return a['commit'] === undefined || b['commit'] === undefined
    ? 'The code may have changed: a run outside a git repository has no commit.'
    : `Both runs tested commit ${formatName(a['commit'], 80)}.`;
}

/** Whether two plans give the same events, if the code is the same. */
export function isSameSimulation(a: Plan, b: Plan): boolean {
  const inputs = (plan: Plan): object => ({ ...plan, run: '', night: '', reproduce: '', versions: '' });
  return a.runtime === 'sim' && isDeepStrictEqual(inputs(a), inputs(b));
}
