import { html } from '../html.ts';
import type { RunFiles } from '../run-files.ts';
import { brand, themeChoice } from '../sections/header.ts';
import { renderDocument } from '../document.ts';
import { explorerScript } from '../explorer/embed.ts';
import { code } from './code.ts';
import { histories } from './histories.ts';
import { metrics, checks, errors } from './tables.ts';
import { settings } from './settings.ts';
import { verdicts, type Reports } from './verdicts.ts';

/** A page that compares two runs: their verdicts, settings, metrics, and histories. */
export function comparePage(a: RunFiles, b: RunFiles, reports?: Reports): string {
  const title = `${a.plan.run} and ${b.plan.run}`;
  return renderDocument(
    {
      title: `Compare ${title}`,
      description: `Two runs compared: ${title}`,
      verdict: b.result.verdict,
      script: explorerScript,
    },
    html`<header class="top">
        ${brand}<span class="crumb">compare</span>
        <nav aria-label="This page">${sections.map(([id, name]) => html`<a href="#${id}">${name}</a>`)}</nav>
        ${themeChoice}
      </header>
      <main class="wrap">
        ${verdicts(a, b, reports)} ${code(a, b)} ${settings(a.plan, b.plan)} ${histories(a, b)}
        <div class="pair">${metrics(a, b)}${checks(a.result, b.result)}</div>
        ${errors(a.history, b.history)}
      </main>`,
  );
}

const sections: readonly (readonly [id: string, name: string])[] = [
  ['verdicts', 'Verdicts'],
  ['code', 'Code'],
  ['settings', 'Settings'],
  ['explore', 'Histories'],
  ['metrics', 'Metrics'],
];
