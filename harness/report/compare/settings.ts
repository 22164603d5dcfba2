import type { Plan } from '../../plan/plan.ts';
import { html, type Html } from '../html.ts';
import { phase } from '../sections/environment.ts';
import { scroll } from '../sections/scroll.ts';
import { formatCount, formatName, formatValue } from '../format.ts';

/** The settings in which two plans differ, and the number of equal ones. */
export function settings(a: Plan, b: Plan): Html {
  const [ofA, ofB] = [flat(a), flat(b)];
  const all = [...new Set([...ofA.keys(), ...ofB.keys()])].toSorted();
  const different = all.filter((setting) => ofA.get(setting) !== ofB.get(setting));
  const equal = all.length - different.length;
  return html`<section class="card" id="settings">
    <h2>Different settings <small>${formatCount(equal)} settings are the same</small></h2>
    ${
      different.length === 0
        ? html`<p class="empty">Both runs have the same settings and seed.</p>`
        : scroll(
            'Different settings',
            html`<table class="tbl">
              <thead>
                <tr>
                  <th>Setting</th>
                  <th>A</th>
                  <th>B</th>
                </tr>
              </thead>
              <tbody>
                ${different.map(
                  (setting) =>
                    html`<tr>
                      <td>${formatName(setting, 60)}</td>
                      <td class="mono">${ofA.get(setting) ?? '–'}</td>
                      <td class="mono">${ofB.get(setting) ?? '–'}</td>
                    </tr>`,
                )}
              </tbody>
            </table>`,
          )
    }
  </section>`;
}

/** Flattens a plan: `workload.options.keys` → `256`. */
function flat(plan: Plan): ReadonlyMap<string, string> {
  // These either differ between any two runs, or are summarised below.
  const { format: _, run: __, reproduce: ___, night: ____, faults, phases, ...rest } = plan;
  const settings = new Map<string, string>();
  const open: (readonly [path: string, content: unknown])[] = Object.entries(rest);
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const [path, content] = next;
    if (typeof content === 'object' && content !== null && !Array.isArray(content))
      for (const [key, part] of Object.entries(content)) open.push([`${path}.${key}`, part]);
    else settings.set(path, formatValue(content, 120));
  }
  settings.set('load', phases.map(phase).join('; then '));
  settings.set('faults', summary(faults));
  return settings;
}

/** `2 × partition, 1 × kill` */
function summary(faults: Plan['faults']): string {
  const byName = Map.groupBy(faults, ({ fault }) => fault);
  return [...byName].map(([fault, { length }]) => `${length} × ${formatName(fault)}`).join(', ') || 'none';
}
