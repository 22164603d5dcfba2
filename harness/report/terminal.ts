import { styleText } from 'node:util';
import { escapeControls } from 'knossos-js/results';
import type { Plan } from '../record/plan.ts';
import { PROPERTIES, type ErrorGroup, type Result } from '../record/result.ts';
import { leaves } from '../record/leaves.ts';
import { isolationAnomalies } from './anomaly-names.ts';
import { consistencyModels } from './consistency/models.ts';
import { eachAlone, strongestSatisfied } from './consistency/satisfied.ts';
import { violationExtent, glyphOf, headline } from './headline.ts';
import { chainSentences } from './counterexample/chain.ts';
import { proofOf } from './counterexample/proof.ts';
import { nodeReports } from './nodes/reports.ts';
import { upgradeSummary } from './nodes/versions.ts';
import { furtherFacts, sentenceParts, type SentencePart } from './verdict-sentence.ts';
import { textFigure, type TextStyle } from './counterexample/text-figure.ts';
import { replayCommand } from './replay-command.ts';
import {
  failureKinds,
  propertyCounts,
  propertyGlyph,
  leadUpLines,
  leadUpOmissions,
  leadUpTitle,
} from './lead-up.ts';
import { causeOf, retestCommand, shrinkCommand } from './shrink-command.ts';
import {
  truncate,
  formatCount,
  formatName,
  formatTime,
  nameOfSystem,
  plural,
  formatDuration,
} from './format.ts';
import { localCommand } from '../support/hints.ts';
import { lastOutputLines } from '../support/last-output.ts';
import { knownProblemsIn, standingOf, unknownSignaturesOf } from '../record/signature.ts';
import type { ListedBug } from './bug-list.ts';
import { describeCounts, describeProblem, extentOfKnown, unknownExamples } from './known-problems.ts';
import { NO_PROOF } from '../record/statement.ts';

export interface BlockOptions {
  readonly colour: boolean;
  /**
   * The width of the terminal in columns. Text is wrapped to this width, but commands and paths are not, so that they
   * can be copied.
   */
  readonly width: number;
  /** The run's directory, relative to the working directory. The default is `results/<run>`. */
  readonly folder?: string;
}

/**
 * Returns the final output of `labrys test` and `labrys check`, which shows the verdict, the counterexample, all
 * checks, and the commands to run next.
 */
export const verdictBlock = (plan: Plan, result: Result, options: BlockOptions): string =>
  `${verdictPart(plan, result, options)}\n${closingPart(plan, result, options)}`;

const widthOf = ({ width }: BlockOptions): number => Math.max(40, Math.min(width, 110));

/**
 * Returns the second part of {@link verdictBlock}, which can be printed only after all consistency models have been
 * checked and the report has been written. `printed` is the result that {@link verdictPart} showed.
 */
export function closingPart(
  plan: Plan,
  result: Result,
  options: BlockOptions,
  printed: Result = result,
): string {
  const paint = painter(options.colour);
  const folder = options.folder ?? `results/${result.run}`;
  const cause = causeOf(plan);
  return [
    ...stillSatisfied(result, paint, widthOf(options)),
    ...alsoSatisfied(result, printed, paint, widthOf(options)),
    ...(cause === undefined
      ? []
      : ['', ...wrapped([{ text: escapeControls(cause), kind: 'name' }], paint, widthOf(options))]),
    '',
    ...commands(plan, result, paint, folder),
  ].join('\n');
}

/** Returns the first part of {@link verdictBlock}, which can be printed as soon as the verdict is known. */
export function verdictPart(plan: Plan, result: Result, options: BlockOptions): string {
  const paint = painter(options.colour);
  const width = widthOf(options);
  const blocks = [
    title(plan, result, paint, width),
    ...[result.unconfirmed, result.unrepeatable].map((notice) =>
      notice === undefined ? [] : wrapped([{ text: escapeControls(notice), kind: 'plain' }], paint, width),
    ),
    sentence(plan, result, paint, width),
    known(result, paint, width),
    lastOutput(result),
    reports(result, paint, width),
    figure(result, paint, width),
    chain(result, paint, width),
    leadUpSection(result, paint, width),
    properties(result, paint, width),
    checkLines(plan, result, paint, width),
    explainedErrors(result, paint, width),
  ];
  return blocks
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}

type Style = Parameters<typeof styleText>[0];
type Paint = (style: Style, text: string) => string;

function painter(colour: boolean): Paint {
  return (style, text) => (colour && text !== '' ? styleText(style, text, { validateStream: false }) : text);
}

const titleStyles: Record<Result['verdict'], Style> = {
  pass: ['bold', 'green'],
  violation: ['bold', 'red'],
  undecided: ['bold', 'yellow'],
  'could-not-run': ['bold', 'yellow'],
};

function title(plan: Plan, result: Result, paint: Paint, width: number): string[] {
  const { glyph, title: text, limitation = '' } = headline(plan, result);
  const left = `${glyph} ${text}`;
  const reason = result.verdict === 'pass' ? limitation : (result.reason ?? '');
  const duration = result.metrics.seconds > 0 ? formatDuration(result.metrics.seconds) : '';
  const right = left.length + duration.length + 2 > width ? '' : duration;
  const room = width - left.length - right.length - 6;
  const middle = room > 12 ? truncate(escapeControls(reason), room) : '';
  const fill = ' '.repeat(
    Math.max(2, width - left.length - right.length - (middle === '' ? 0 : middle.length + 2)),
  );
  return [
    `${paint(titleStyles[result.verdict], left)}${middle === '' ? '' : `  ${middle}`}${fill}${right}`.trimEnd(),
  ];
}

function sentence(plan: Plan, result: Result, paint: Paint, width: number): string[] {
  const facts = furtherFacts(result, result.counterexample && proofOf(result.counterexample));
  // After a passing verdict, add the caveat that a pass is not a proof. A swarm does not need it, because its verdict
  // sentence already includes such a caveat.
  const rest = result.verdict === 'pass' && plan.swarm === undefined ? [NO_PROOF] : facts;
  const parts = rest.map((text): SentencePart => ({ text: ` ${text}`, kind: 'plain' }));
  return wrapped([...sentenceParts(result), ...parts], paint, width);
}

/** Lists the known problems that the run shows. */
function known(result: Result, paint: Paint, width: number): string[] {
  const problems = knownProblemsIn(result.symptoms);
  if (problems.length === 0) return [];
  return [
    `  ${paint(['bold', 'cyan'], `~ ${extentOfKnown(result)}`)}`,
    ...[...problems.map(describeProblem), ...unknownExamples(result)].flatMap((text) =>
      wrapped([{ text, kind: 'plain' }], paint, width),
    ),
  ];
}

/**
 * Returns the summary of a swarm that showed known problems, given the run that represents it. The result is empty if
 * it showed none. If it showed nothing else, the summary takes the place of the run's verdict.
 */
export function knownInSwarm(plan: Plan, result: Result, options: BlockOptions): string {
  const { swarm } = plan;
  if (swarm?.problems === undefined) return '';
  const [paint, width] = [painter(options.colour), widthOf(options)];
  const isAll = standingOf(result) === 'known';
  const title = isAll
    ? `${nameOfSystem(plan)} · swarm: only known problems`
    : 'The swarm also showed known problems.';
  const paragraphs = [
    `${describeCounts(swarm)}.`,
    ...swarm.problems.map((problem) => `In ${plural(problem.tests, 'test')}. ${describeProblem(problem)}`),
    ...(isAll ? (swarm.reasons ?? []).map((reason) => `No verdict: ${escapeControls(reason)}`) : []),
  ];
  return [
    paint(['bold', 'cyan'], `~ ${title}`),
    ...paragraphs.map((text) => wrapped([{ text, kind: 'plain' }], paint, width).join('\n')),
    ...(isAll ? [commands(plan, result, paint, options.folder ?? `results/${result.run}`).join('\n')] : []),
  ].join('\n\n');
}

/** An entry in the list of bugs gives the numbers of at most this many tests. */
const MOST_TESTS = 13;

/** Returns one entry of the list of bugs with which a swarm ends. `options.folder` is the directory of its example. */
export function bugEntry(
  number: number,
  {
    title,
    tests,
    isOneCause,
    example,
    explanation,
  }: ListedBug<{ plan: Plan; result: Result; number: number }>,
  options: BlockOptions,
): string {
  const [paint, width] = [painter(options.colour), widthOf(options)];
  const { plan, result } = example;
  const others = tests.length > MOST_TESTS ? [`${tests.length - MOST_TESTS} more`] : [];
  const list = new Intl.ListFormat('en-GB').format([...tests.slice(0, MOST_TESTS).map(String), ...others]);
  const found =
    tests.length === 1
      ? `Found in test ${list}.`
      : `Found in ${tests.length} tests (${list}), which ${isOneCause ? 'have the same cause' : 'look alike but may have different causes'}. The shortest is test ${example.number}.`;
  return [
    paint(['bold', 'red'], `✗ ${number}. ${escapeControls(title)}`),
    ...[found, formatName(explanation, 600)].flatMap((text) =>
      wrapped([{ text, kind: 'plain' }], paint, width),
    ),
    ...commands(plan, result, paint, options.folder ?? `results/${result.run}`),
  ].join('\n');
}

/**
 * Returns the last output of the processes that failed. The lines are not wrapped, so that stack traces keep their
 * layout.
 */
const lastOutput = ({ lastOutput: all = [] }: Result): string[] =>
  all.flatMap(({ what, lines }) => lastOutputLines(what, lines).map((line) => `  ${line}`));

/** Formats the violations that the nodes reported about themselves. */
function reports(result: Result, paint: Paint, width: number): string[] {
  const lines = nodeReports(result).first.flatMap((text) =>
    wrapped([{ text, kind: 'plain' }], paint, width - 2).map(
      (line, i) => `${i === 0 ? '  -' : '   '}${line.slice(1)}`,
    ),
  );
  return lines.length === 0 ? [] : [`  ${paint('bold', 'Reported by the nodes:')}`, ...lines];
}

/** Wraps and styles a sentence, and returns it as indented lines. */
function wrapped(parts: readonly SentencePart[], paint: Paint, width: number): string[] {
  const pieces = parts.flatMap(({ text, kind }) => text.split(/(?<= )/).map((piece) => ({ piece, kind })));
  const lines: string[] = [];
  // Track the lengths separately from the strings, because styles add escape sequences that take up no columns.
  let [line, length] = ['', 0];
  // A word may consist of several pieces, such as a value and the period that follows it.
  let [word, wordLength] = ['', 0];
  for (const [i, { piece, kind }] of pieces.entries()) {
    word += kind === 'wrong' ? paint(['bold', 'red'], piece) : kind === 'name' ? paint('bold', piece) : piece;
    wordLength += piece.length;
    if (!piece.endsWith(' ') && i < pieces.length - 1) continue;
    if (length + wordLength - (piece.endsWith(' ') ? 1 : 0) > width - 4 && length > 0) {
      lines.push(line);
      [line, length] = ['', 0];
    }
    line += word;
    length += wordLength;
    [word, wordLength] = ['', 0];
  }
  return [...lines, line].map((text) => `  ${text.trimEnd()}`);
}

const styles: Record<TextStyle, Style | undefined> = {
  plain: undefined,
  quiet: 'dim',
  operation: 'magenta',
  fault: 'yellow',
  good: 'green',
  bad: 'red',
  worst: ['bold', 'red'],
};

/** Describes the steps of a causal chain in words, followed by the rule that they violate. */
function chain({ counterexample }: Result, paint: Paint, width: number): string[] {
  return (counterexample ? chainSentences(counterexample) : []).flatMap(({ label, text }) => {
    const indent = ' '.repeat(label.length);
    return wrapped([{ text: `${label}${text}`, kind: 'plain' }], paint, width - indent.length).map(
      (line, i) => (i === 0 ? line : `${indent}${line}`),
    );
  });
}

function figure(result: Result, paint: Paint, width: number): string[] {
  const proof = result.counterexample && proofOf(result.counterexample);
  if (proof === undefined) return [];
  return textFigure(proof, width).map((line) => {
    const last = line.findLastIndex(({ text }) => text.trim() !== '');
    return line
      .slice(0, last + 1)
      .map(({ text, style }, i) => {
        const ansi = styles[style];
        const shown = i === last ? text.trimEnd() : text;
        return ansi === undefined ? shown : paint(ansi, shown);
      })
      .join('');
  });
}

/**
 * Formats the events that led up to a violation, which are the operations on the affected key and the faults that
 * occurred around the same time. The HTML report also includes the services' log lines.
 */
function leadUpSection(result: Result, paint: Paint, width: number): string[] {
  const told = result.counterexample?.leadUp;
  if (told === undefined) return [];
  const lines = leadUpLines(result).flatMap(({ at, kind, text }) =>
    wrapped([{ text, kind: kind === 'violation' ? 'wrong' : 'plain' }], paint, width - 11).map(
      (line, i) => `${(i === 0 ? `${formatTime(at)} s` : '').padStart(11)}${line}`,
    ),
  );
  const output = told.lastLines?.length ? lastOutputLines('The command failed', told.lastLines) : [];
  const notes = [leadUpOmissions(told), ...output].filter((line) => line !== '');
  return [`  ${paint('bold', `${leadUpTitle(told)}:`)}`, ...lines, ...notes.map((line) => `  ${line}`)];
}

/** The maximum number of properties to print in the terminal. The HTML report lists all of them. */
const MOST_PROPERTIES = 20;

function properties(
  { properties: all = [], metrics, counterexample }: Result,
  paint: Paint,
  width: number,
): string[] {
  const styleOf = { held: 'green', violated: 'red', undecided: 'yellow', 'not reached': 'dim' } as const;
  const lines = all.slice(0, MOST_PROPERTIES).flatMap((property) => {
    const { name, outcome, explanation } = property;
    const counts = propertyCounts(property, metrics.faults > 0);
    const headline = counterexample?.anomaly.summary ?? counterexample?.anomaly.explanation;
    const details = [
      ...(explanation === undefined || explanation === headline ? [] : [explanation]),
      ...failureKinds(property),
    ];
    return [
      `  ${paint(styleOf[outcome], propertyGlyph(property))} ${formatName(name, 200)}: ${counts}`,
      ...details
        .flatMap((text) => wrapped([{ text: formatName(text, 1000), kind: 'plain' }], paint, width - 2))
        .map((line) => `  ${line}`),
    ];
  });
  const more = all.length - MOST_PROPERTIES;
  return more > 0
    ? [...lines, `  The report lists ${plural(more, 'more property', 'more properties')}.`]
    : lines;
}

function checkLines(plan: Plan, result: Result, paint: Paint, width: number): string[] {
  const lines: string[] = [];
  let line = '';
  let length = 0;
  for (const verdict of leaves(result.checks.filter(({ checker }) => checker !== PROPERTIES))) {
    const style = verdict.valid === true ? 'green' : verdict.valid === false ? 'red' : 'yellow';
    const check = formatName(verdict.checker, 60);
    const violated = violationExtent(verdict);
    const plain = `${glyphOf(verdict.valid)} ${check}${violated === '' ? '' : `  ${violated}`}`;
    if (length > 0 && length + plain.length + 2 > width) {
      lines.push(line);
      line = '';
      length = 0;
    }
    const painted =
      verdict.valid === true
        ? `${paint(style, '✓')} ${check}`
        : `${paint(style, `${glyphOf(verdict.valid)} ${check}`)}${violated === '' ? '' : `  ${violated}`}`;
    line += `${length === 0 ? '  ' : '   '}${painted}`;
    length += plain.length + 3;
  }
  if (line !== '') lines.push(line);
  return [
    ...lines,
    ...anomalyLines(result, paint, width),
    ...metricsLine(result),
    ...unreachedFaultLines(plan, result),
    ...versionLine(plan, result),
    ...broadcastLines(plan, result),
    ...jobsLine(result),
    ...errorLines(result, paint),
    ...missingEvidence(result, paint),
  ];
}

/** Lists the transaction anomalies that the run found, using their names from the literature. */
function anomalyLines(result: Result, paint: Paint, width: number): string[] {
  const names = isolationAnomalies(result);
  const text = `${names.length === 1 ? 'Anomaly' : 'Anomalies'}: ${names.join(', ')}.`;
  return names.length === 0 ? [] : wrapped([{ text, kind: 'plain' }], paint, width);
}

/** Describes the version that the nodes reported, or the versions between which they were upgraded. */
function versionLine({ versions: { system } }: Plan, { versions }: Result): string[] {
  if (versions) return [`  ${upgradeSummary(versions)}`];
  return system === undefined ? [] : [`  The nodes ran version ${formatName(system, 80)}.`];
}

/**
 * The models that need an explanation, because their names do not make clear which variant of causal consistency they
 * stand for.
 */
const UNCLEAR_NAMES: ReadonlySet<string> = new Set(['causal', 'causal memory', 'weak causal', 'PRAM']);

/**
 * Lists the weaker consistency models that the history satisfies despite a violation. They help to distinguish
 * replication lag from lost data.
 */
function stillSatisfied({ verdict, map = [] }: Result, paint: Paint, width: number): string[] {
  const models = strongestSatisfied(map).map((model) =>
    UNCLEAR_NAMES.has(model) ? `${model} (${consistencyModels.get(model)?.meaning})` : model,
  );
  if (verdict !== 'violation' || models.length === 0 || map.every(({ proof }) => proof === 'proven'))
    return [];
  return wrapped(
    [{ text: `Weaker models that hold: ${models.join(', ')}${eachAlone(models)}.`, kind: 'plain' }],
    paint,
    width,
  );
}

/**
 * Lists the strongest isolation levels that the history satisfies in addition to those already printed. The checks for
 * these levels finished only after the passing verdict had been printed.
 */
function alsoSatisfied(
  { verdict, map = [] }: Result,
  printed: Result,
  paint: Paint,
  width: number,
): string[] {
  const hasLevels = printed.checks.some((check) => 'levels' in check);
  const known = strongestSatisfied(printed.map ?? []);
  const models = strongestSatisfied(map).filter((model) => !known.includes(model));
  if (verdict !== 'pass' || !hasLevels || models.length === 0) return [];
  return wrapped(
    [{ text: `The history also satisfies: ${models.join(', ')}.`, kind: 'plain' }],
    paint,
    width,
  );
}

function metricsLine({ metrics }: Result): string[] {
  const { operations, ok, failed, unknown, overlappedFaults, faults, faultsConfirmed, faultsSkipped } =
    metrics;
  if (operations === 0) return [];
  const injected =
    faults === 0
      ? 'No faults were injected.'
      : `${formatCount(overlappedFaults)} overlapped a fault. ${formatCount(faultsConfirmed)} of ${plural(faults, 'fault')} confirmed.`;
  const skipped = faultsSkipped === undefined ? '' : ` ${formatCount(faultsSkipped)} skipped.`;
  return [
    `  ${formatCount(operations)} operations: ${formatCount(ok)} ok, ${formatCount(failed)} failed, ${formatCount(unknown)} unknown. ${injected}${skipped}`,
  ];
}

/**
 * Warns if the run ended before half of the planned faults had had their turn. When an application is tested, faults
 * are injected one after another, so slow restarts can leave no time for the last faults. The services that those
 * faults target then go untested.
 */
function unreachedFaultLines({ faults: planned }: Plan, { verdict, metrics }: Result): string[] {
  const reached = metrics.faults + (metrics.faultsSkipped ?? 0);
  const takeTurns = planned.every(({ turn }) => turn !== undefined);
  if (verdict !== 'pass' || !takeTurns || reached >= planned.length / 2) return [];
  return [
    `  Only ${formatCount(reached)} of ${plural(planned.length, 'planned fault')} fit into the run. Try a longer --time.`,
  ];
}

/**
 * Reports the two measures that broadcast systems are optimized for: the number of messages, and the time until a
 * broadcast reaches all nodes. For a Maelstrom program, the number of messages is reported with any workload. Such a
 * program is recognized by its `topology` option.
 */
function broadcastLines({ workload, options }: Plan, { metrics, checks }: Result): string[] {
  const { messages, operations } = metrics;
  if ((workload.name !== 'broadcast' && options['topology'] === undefined) || operations === 0) return [];
  const facts = leaves(checks).find(({ checker }) => checker === 'convergence')?.facts ?? {};
  const [median, longest] = ['median', 'longest'].map((name) => facts[`ms until in every read, ${name}`]);
  return [
    ...(messages === undefined
      ? []
      : [
          `  ${formatCount(messages)} messages between nodes, ${(messages / operations).toFixed(1)} per operation.`,
        ]),
    ...(typeof median === 'number' && typeof longest === 'number'
      ? [
          `  Time from acknowledging a broadcast until every read included it: median ${formatDuration(median / 1000)}, maximum ${formatDuration(longest / 1000)}.`,
        ]
      : []),
  ];
}

/**
 * Summarizes how many jobs in a queue were lost, duplicated, overlapping or reordered. A job is counted even if a fault
 * explains what happened to it.
 */
function jobsLine({ checks }: Result): string[] {
  const { jobs, ...fates } = checks.find(({ checker }) => checker === 'jobs')?.facts ?? {};
  if (jobs === undefined) return [];
  const counts = ['lost', 'duplicated', 'overlapping', 'reordered'].map(
    (fate) => `${formatCount(Number(fates[fate]))} ${fate}`,
  );
  return [
    `  ${formatCount(Number(jobs))} jobs: ${counts.join(', ')}, including cases that a fault explains.`,
  ];
}

const describeGroup = ({ count, operations, message }: ErrorGroup): string =>
  `${formatCount(count)} × ${operations.join(', ')}: ${message}`;

/**
 * Lists the run's errors. They are omitted if the test could not run, because the verdict sentence then contains the
 * error.
 */
function errorLines({ verdict, errors = [], unexplained = [] }: Result, paint: Paint): string[] {
  if (verdict === 'could-not-run') return [];
  const others = errors.filter((line) => !unexplained.some(({ message }) => line.includes(message)));
  const mark = (line: string): string => `  ${paint('yellow', '!')} ${escapeControls(line)}`;
  return [
    ...others.map(mark),
    ...unexplained.flatMap((group) => [
      mark(errors.find((line) => line.includes(group.message)) ?? describeGroup(group)),
      ...(group.declaration ? [`    To allow it, declare ${escapeControls(group.declaration)}.`] : []),
    ]),
  ];
}

/** The number of kinds of excused error that the terminal lists. */
const MOST_EXCUSED = 5;

/** Lists the errors that did not prevent a pass, because only their author can tell whether they are harmless. */
function explainedErrors({ verdict, explained }: Result, paint: Paint, width: number): string[] {
  if (verdict !== 'pass' || explained === undefined) return [];
  return [
    'The rarest errors that the faults excuse:',
    ...explained
      .slice(0, MOST_EXCUSED)
      .map((group) => `  ${truncate(escapeControls(describeGroup(group)), 2 * width)}`),
  ].map((line) => `  ${paint('dim', line)}`);
}

/**
 * Lists the ways in which the run exercised the system too little to count as a pass, such as too few successful
 * operations. Nothing is listed for a violation, to which these requirements do not apply, or for a test that could not
 * run.
 */
function missingEvidence(result: Result, paint: Paint): string[] {
  if (result.verdict === 'could-not-run' || result.verdict === 'violation') return [];
  return result.evidence
    .filter(({ enough }) => !enough)
    .map(
      ({ what, required, seen }) =>
        `  ${paint('yellow', '!')} ${escapeControls(what)}: ${escapeControls(seen)} (required: ${escapeControls(required)})`,
    );
}

function commands(plan: Plan, result: Result, paint: Paint, runFolder: string): string[] {
  const folder = escapeControls(runFolder.replace(/\/$/, ''));
  const report = result.files['report'];
  const rows: [string, string][] = [];
  rows.push(report === undefined ? ['results', folder] : ['report', `${folder}/${escapeControls(report)}`]);
  if (result.verdict !== 'pass' && result.reproduce !== '')
    rows.push([
      result.verdict === 'could-not-run' ? 'try again' : 'reproduce',
      paint('blue', escapeControls(localCommand(result.reproduce))),
    ]);
  if (result.verdict !== 'pass' && result.verdict !== 'could-not-run' && result.recheck !== '')
    rows.push(['re-check', paint('blue', escapeControls(localCommand(result.recheck)))]);
  const replay = replayCommand(plan, result);
  if (replay !== undefined) rows.push(['replay', paint('blue', escapeControls(localCommand(replay)))]);
  const shrink = shrinkCommand(plan, result);
  if (shrink !== undefined) rows.push(['shrink', paint('blue', escapeControls(localCommand(shrink)))]);
  const retest = retestCommand(plan, result);
  if (retest !== undefined) rows.push(['after a fix', paint('blue', escapeControls(localCommand(retest)))]);
  for (const signature of unknownSignaturesOf(plan, result))
    rows.push(['signature', escapeControls(signature)]);
  return rows.map(([label, text]) => `  ${label.padEnd(12)}${text}`);
}
