import { join, resolve } from 'node:path';
import type { Plan } from '../record/plan.ts';
import { argumentsOf, withoutSeed } from '../support/shell-words.ts';
import type { Result } from '../record/result.ts';
import { displayPath } from '../support/source-location.ts';
import { headline } from './headline.ts';
import { render, trusted, type Content, type Html } from './markup/html.ts';
import { chainSentences } from './counterexample/chain.ts';
import { proofOf } from './counterexample/proof.ts';
import { element } from './markup/svg.ts';
import { leadUpLines } from './lead-up.ts';
import { textFigure } from './counterexample/text-figure.ts';
import { nameOfSystem, startOf } from './format.ts';

/** The plan of a run, together with the result of checking it. */
export interface JudgedRun {
  readonly plan: Plan;
  readonly result: Result;
}

/**
 * A JUnit `<testcase>`. CI servers identify a test case by `system` and `name`, so these fields must not depend on the
 * seed.
 */
export interface TestCase {
  readonly system: string;
  readonly name: string;
  readonly seconds: number;
  /** The name of the run, which contains its start time. */
  readonly run?: string;
  /** Details that are written to the test case's output, with one `name: value` pair per line. */
  readonly properties?: Readonly<Record<string, string | number | undefined>>;
  /** The reason why the test did not pass. It is absent if the result was as expected. */
  readonly problem?: {
    /**
     * The XML element to use:
     *
     * - `failure` is for a violation.
     * - `error` is for a run without a verdict, because a run that tested nothing must not let a pipeline pass.
     * - `skipped` is for a violation that is being tolerated for now.
     */
    readonly element: 'failure' | 'error' | 'skipped';
    readonly type: string;
    readonly message: string;
    readonly details?: Content;
  };
  /** The path of the HTML report, which Jenkins and GitLab show as a link. */
  readonly report?: string;
}

/**
 * Returns JUnit XML with one test suite per system. The output conforms to `junit-10.xsd` from Jenkins' xUnit plugin,
 * which allows neither `file` nor `<properties>` in a test case.
 */
export function junitXml(cases: readonly TestCase[]): string {
  const suites = [...Map.groupBy(cases, ({ system }) => system)].map(([system, ofSystem]) => {
    const [timestamp] = ofSystem.flatMap(({ run = '' }) => startOf(run) ?? []).toSorted();
    const skipped = countOf(ofSystem, 'skipped');
    return element(
      'testsuite',
      { name: system, ...totals(ofSystem), skipped, timestamp },
      ofSystem.map(testcase),
    );
  });
  const text = render(element('testsuites', { name: 'labrys', ...totals(cases) }, suites));
  // XML 1.0 does not allow these two characters.
  return `<?xml version="1.0" encoding="UTF-8"?>\n${text.replace(/[\ufffe\uffff]/g, '\ufffd')}\n`;
}

const countOf = (cases: readonly TestCase[], kind: string): string =>
  String(cases.filter(({ problem }) => problem?.element === kind).length);

function totals(cases: readonly TestCase[]): Record<string, string> {
  return {
    tests: String(cases.length),
    failures: countOf(cases, 'failure'),
    errors: countOf(cases, 'error'),
    time: cases.reduce((sum, { seconds }) => sum + seconds, 0).toFixed(3),
  };
}

function testcase({ system, name, seconds, properties = {}, problem, report }: TestCase): Html {
  const output = [
    ...Object.entries(properties).flatMap(([key, value]) => (value === undefined ? [] : `${key}: ${value}`)),
    ...(report === undefined ? [] : [`[[ATTACHMENT|${report}]]`]),
  ].map((line) => [line, trusted('\n')]);
  return element(
    'testcase',
    { classname: `labrys.${system}`, name, time: seconds.toFixed(3) },
    problem &&
      element(
        problem.element,
        { type: problem.type, message: problem.message },
        // Repeat the message in the element's content, because GitLab does not show the `message` attribute.
        problem.message,
        problem.details !== undefined && [trusted('\n'), problem.details],
      ),
    output.length > 0 && element('system-out', {}, output),
  );
}

/** Converts a run into a test case. `folder` is the run's directory. */
export function caseOfRun({ plan, result }: JudgedRun, folder: string): TestCase {
  const { verdict, sentence, reason, files } = result;
  const type = headline(plan, result)
    .chip.toLowerCase()
    .replace(/[^\p{L}\p{N}]+/gu, '-');
  return {
    system: nameOfSystem(plan),
    name: caseName(plan.reproduce),
    seconds: result.metrics.seconds,
    run: plan.run,
    properties: {
      verdict,
      seed: plan.seed,
      operations: result.metrics.operations,
      reproduce: result.reproduce,
      're-check': result.recheck,
      commit: plan.versions['commit'],
      version: plan.versions['system'],
    },
    ...(verdict !== 'pass' && {
      problem:
        verdict === 'violation'
          ? { element: 'failure', type, message: sentence, details: figure(result) }
          : { element: 'error', type, message: sentence, details: reason === sentence ? undefined : reason },
    }),
    ...(files['report'] !== undefined && { report: attachment(join(folder, files['report'])) }),
  };
}

/**
 * Returns a file's path in the form that GitLab expects. The path is relative if the file is inside the working
 * directory, and absolute otherwise.
 */
export const attachment = (path: string): string => displayPath(resolve(path));

/**
 * Names a test case after the arguments of `labrys test`, without the seed, as in
 * `raft -w register --nemesis partition`.
 */
export function caseName(command: string): string {
  const words = argumentsOf(command);
  const first = words.indexOf('test') + 1;
  return withoutSeed(words.slice(first)).join(' ');
}

function figure({ counterexample }: Result): Content {
  const proof = counterexample && proofOf(counterexample);
  const drawn = proof ? textFigure(proof, 110).map((line) => line.map(({ text }) => text).join('')) : [];
  const steps = proof ? chainSentences(proof.counterexample) : [];
  const leadUp = leadUpLines({ counterexample }).map(({ at, text }) => `${at.toFixed(3)} s  ${text}`);
  return [...drawn, ...steps.map(({ label, text }) => `${label}${text}`), ...leadUp].map((line) => [
    trusted('\n'),
    line,
  ]);
}
