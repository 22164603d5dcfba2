import { consistencyModels } from '../consistency/models.ts';
import { glyphOf, type CheckOutcome } from '../headline.ts';
import { html, type Html } from '../markup/html.ts';

/** A check with its result, as an item of a list. */
export function checkChip({ name, valid }: CheckOutcome): Html {
  const style = { true: 'o', false: 'x', unknown: 'u' }[`${valid}`];
  // The only name of a model that says nothing by itself.
  const meaning = name === 'PRAM' && `: ${consistencyModels.get(name)?.meaning}`;
  return html`<li class="m ${style}">
    <span class="g">${glyphOf(valid)}</span> <span>${name}${meaning}</span>
  </li>`;
}
