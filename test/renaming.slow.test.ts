/**
 * These tests rename the keys and values in histories that have violations, and check that nothing but those names
 * changes in the terminal output, `result.json` and the HTML report. The histories are the diagrams in
 * `docs/reference/anomalies.md`, which show every kind of anomaly of every workload.
 *
 * Each history is reported twice: once with names that resemble the words of a report, and once with the same names in
 * Cyrillic letters, which no report contains. Both versions have the same length, so they are shortened and wrapped in
 * the same way. When its letters are translated back, the second report must equal the first.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { inflateRawSync } from 'node:zlib';
import * as fc from 'fast-check';
import { tabulate, type History, type HistoryEvent, type Operation } from 'knossos-js';
import { printJson } from 'knossos-js/results';
import { expect, test } from 'vitest';
import { isStatus } from '../checkers/src/forms.ts';
import { resultOfFile } from '../harness/judge/result-of-file.ts';
import { microOperationsOf } from '../harness/report/format.ts';
import { reportPage } from '../harness/report/page.ts';
import { verdictBlock } from '../harness/report/terminal.ts';
import { oneOperation } from '../harness/report/testing/runs.ts';
import { historyOf, picturesOf, verdictOn, type Picture } from './anomaly-pictures.ts';

const NAMES = [
  'T1',
  'failed',
  'Client 3',
  'x1',
  '<b>T0</b>',
  'ok',
  'T2 read',
  'rejected',
  'got 5',
  'a = b',
  'refused',
  'only',
  'read',
  'a: b, c',
  '1. T3',
  '"&amp;',
  // We avoid using exactly `null` as a name, because reports put that word in quotes (see `format.test.ts`).
  'null-yet',
  'were lost',
  'no transaction wrote',
  'strong session serializable',
  'T0',
  'client',
  'operation',
  '2 in all',
];

/**
 * The checkers that treat values as opaque names. The other checkers compute with some of the numbers, so we rename
 * only their keys.
 */
const OF_OPAQUE_VALUES = new Set([
  'append-list',
  'cas-register',
  'causal',
  'convergence',
  'list-append',
  'long-fork',
  'map-reads',
  'pram',
  'queue',
  'register',
  'regular-register',
  'rw-register',
  'sequential',
  'sessions',
  'set-full',
  'stack',
  'staleness',
  'strongly-regular-register',
  'total-queue',
  'unique-ids',
]);

const SHIFT = 'А'.charCodeAt(0) - 'A'.charCodeAt(0);
const shifted = (by: number) => (letter: string) => String.fromCharCode(letter.charCodeAt(0) + by);
const toCyrillic = (text: string): string => text.replaceAll(/[A-Za-z]/g, shifted(SHIFT));
const toLatin = (text: string): string => text.replaceAll(/[А-я]/g, shifted(-SHIFT));

/** Returns a copy of the history in which each distinct key and value is replaced by the next unused name. */
function renamed(history: History, names: readonly string[], hasOpaqueValues: boolean): History {
  const operations = [...history] as Operation[];
  const steps = operations.flatMap(({ input }) => microOperationsOf(input) ?? []);
  const keys = new Set<unknown>([...history.keys, ...steps.map(([, key]) => key)]);
  const given = new Map<unknown, string>();
  const nameOf = (old: unknown): string => {
    const round = Math.floor(given.size / names.length);
    if (!given.has(old)) given.set(old, `${names[given.size % names.length]}${round || ''}`);
    return given.get(old) as string;
  };
  const rename = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(rename);
    if (typeof value === 'object' && value !== null)
      return Object.fromEntries(Object.entries(value).map(([key, one]) => [rename(key), rename(one)]));
    return (typeof value === 'number' ? hasOpaqueValues : typeof value === 'string' && keys.has(value))
      ? nameOf(value)
      : value;
  };
  const events = operations.flatMap((operation) => {
    const { process, session, node, f, input, output, outcome, error, callTime, returnTime } = operation;
    const common = { process, session, node, f, key: rename(operation.key) };
    const call = { ...common, type: 'invoke', time: callTime, value: rename(input) };
    const end = { ...common, type: outcome, time: returnTime, value: rename(output), error };
    return returnTime === Infinity ? [call] : [call, end];
  });
  const ordered = events.toSorted((a, b) => a.time - b.time);
  return tabulate(ordered.map((event, index) => ({ ...event, index }) as HistoryEvent)).history;
}

/**
 * Returns everything that a user sees when a history is checked. In the HTML report, the embedded timeline data is
 * decompressed, and escaped characters are decoded.
 */
async function reportsOn(picture: Picture, names: readonly string[]) {
  const drawn = historyOf(picture);
  const isCounter =
    [...drawn].some(({ f, output }) => f === 'read' && typeof output === 'number') &&
    drawn.names.includes('add');
  const history = renamed(drawn, names, OF_OPAQUE_VALUES.has(picture.checker) && !isCounter);
  const verdict = await verdictOn(picture, history);
  const result = resultOfFile({ run: 'run', verdict, history, annotations: [], recheck: '', checkMs: 0 });
  const { plan } = oneOperation();
  const page = reportPage({ plan, result, history, annotations: [] })
    .replaceAll(/<(script|style)\b.*?<\/\1>/gs, '')
    .replaceAll(/(?<=<template name="manifest">)[^<]+/g, (data) =>
      String(inflateRawSync(Buffer.from(data, 'base64'))),
    )
    .replaceAll(/\\u(04\w\w)/g, (_, code: string) => String.fromCharCode(parseInt(code, 16)));
  return {
    terminal: verdictBlock(plan, result, { colour: true, width: 100 }),
    json: printJson(result, 1),
    page,
  };
}

async function expectOnlyNamesToChange(picture: Picture, all: readonly string[]): Promise<void> {
  // No checker accepts a status, such as `ok` or `failed`, as an id or as a value that was never written.
  const isRejected = (await reportsOn(picture, all)).json.includes('"reasonKind": "check undecided"');
  const names = isRejected ? all.filter((name) => !isStatus(name)) : all;
  const [awkward, neutral] = [
    await reportsOn(picture, names),
    await reportsOn(picture, names.map(toCyrillic)),
  ];
  const { valid } = await verdictOn(picture, historyOf(picture));
  expect(awkward.json).toContain(`"verdict": "${valid === false ? 'violation' : 'pass'}"`);
  expect(awkward.terminal).toBe(toLatin(neutral.terminal));
  expect(awkward.json).toBe(toLatin(neutral.json));
  expect(awkward.page.split(/(?=<)/)).toEqual(toLatin(neutral.page).split(/(?=<)/));
}

const pictures = picturesOf(
  readFileSync(join(import.meta.dirname, '../docs/reference/anomalies.md'), 'utf8'),
);

test.each(pictures)('$checker: the report of "$caption" changes in its names only', async (picture) => {
  expect.hasAssertions();
  // Most explanations mention only the first key and its first values, which are assigned the first names in the list.
  // We therefore try the list twice, once shifted by one position.
  for (const first of [0, 1]) await expectOnlyNamesToChange(picture, ['x', ...NAMES].slice(first));
});

test('that holds for every choice of the names', async () => {
  const names = fc.shuffledSubarray(NAMES, { minLength: NAMES.length });
  await fc.assert(fc.property(fc.constantFrom(...pictures), names, expectOnlyNamesToChange));
});
