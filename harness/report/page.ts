import { readFileSync } from 'node:fs';
import { explorerScript } from './explorer/script.ts';
import { headline } from './headline.ts';
import { html, type Html } from './markup/html.ts';
import { proofOf } from './counterexample/proof.ts';
import type { RunFiles } from './run-files.ts';
import { beforeViolation } from './sections/before-violation.ts';
import { checks } from './sections/checks.ts';
import { environment } from './sections/environment.ts';
import { errors, unexplainedErrors } from './sections/errors.ts';
import { evidence } from './sections/evidence.ts';
import { explorer } from './sections/explorer.ts';
import { faultList } from './sections/faults.ts';
import { histograms } from './sections/histograms.ts';
import { incidents } from './sections/incidents.ts';
import { interventions } from './sections/interventions.ts';
import { origin } from './sections/origin.ts';
import { propertiesSection, leadUpSection } from './sections/properties.ts';
import { consistency } from './sections/consistency.ts';
import { header } from './sections/header.ts';
import { verdict } from './sections/verdict.ts';
import { versions } from './sections/versions.ts';
import { chainWithoutTimes, counterexampleSection } from './sections/counterexample.ts';
import { policyFor, renderDocument } from './markup/document.ts';
import { recordedFaults } from '../record/recorded-faults.ts';

const script = (): string =>
  `${readFileSync(new URL('./markup/copy.js', import.meta.url), 'utf8')}\n${explorerScript()}`;

/** Returns the content security policy that is shared by all reports from this version of Labrys. */
export const reportPolicy = (): string => policyFor(script());

/** Renders the report of a run as an HTML document. */
export function reportPage(run: RunFiles): string {
  const { plan, result, history } = run;
  const { glyph, title, chip } = headline(plan, result);
  const proof = result.counterexample && proofOf(result.counterexample);
  const faults = recordedFaults(run.annotations);
  const before = beforeViolation(run, proof);
  const sections = [
    ['verdict', 'Verdict'],
    ...(proof ? ([['why', 'Counterexample']] as const) : []),
    ...(result.counterexample?.leadUp ? ([['story', 'What happened']] as const) : []),
    ...(before === '' ? [] : ([['before', 'Nodes']] as const)),
    ...(result.properties ? ([['properties', 'Properties']] as const) : []),
    ['explore', 'History'],
    ...(result.map?.some((line) => line.proof !== 'proven')
      ? ([['models', 'Consistency models']] as const)
      : []),
    ['checks', 'Checks'],
    ['environment', 'Environment'],
  ] as const;
  const options = {
    title: `${glyph} ${title}`,
    description: `${chip}: ${result.sentence}`,
    verdict: result.verdict,
    script: script(),
  };
  const above = html`${verdict(run, proof)}
  ${proof ? counterexampleSection(proof, run) : chainWithoutTimes(result)} ${leadUpSection(run)} ${before}
  ${propertiesSection(result)} ${origin(run)} ${versions(run)}`;
  const below = html`${faultList(faults, run)} ${interventions(run.annotations)} ${consistency(result)}
    <div class="pair">${checks(result.checks)}${run.file === undefined && evidence(result)}</div>
    ${histograms(result.checks)} ${unexplainedErrors(result)} ${incidents(run.annotations)} ${errors(history)}
    ${environment(run)}`;
  const pageWith = (timeline: Html | ''): string =>
    renderDocument(
      options,
      html`${header(run, sections)}
        <main class="wrap">${above} ${timeline} ${below}</main>`,
    );
  return pageWith(explorer(run, faults, Buffer.byteLength(pageWith(''))));
}
