import { html, type Content, type Html } from '../markup/html.ts';

/** Makes a wide table scrollable, also by keyboard. */
export function scroll(label: string, table: Content): Html {
  return html`<div class="scroll" tabindex="0" role="region" aria-label="${label}">${table}</div>`;
}
