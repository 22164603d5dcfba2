import * as fc from 'fast-check';
import type { Mark as RecordedMark } from 'knossos-js';
import * as v from 'valibot';
import { expect, expectTypeOf, test } from 'vitest';
import { realTime } from '../support/time-real.ts';
import { knownAnnotation, Annotation, ANNOTATION_NAMES, annotationsNamed } from './annotations.ts';
import { memoryRecorder } from './recorder.ts';

const recorded = (name: string, what: string, more: Partial<RecordedMark> = {}): RecordedMark => ({
  index: 0,
  time: 1,
  type: 'mark',
  name,
  what,
  ...more,
});

test('a misspelled annotation does not compile, neither where it is written nor where it is read', () => {
  const recorder = memoryRecorder(realTime());
  recorder.annotate('role', 'n1 leads', { details: { role: 'leader', term: 1 } });
  // @ts-expect-error: no mark has this name.
  recorder.annotate('crsh', 'n1 crashed');
  // @ts-expect-error: no phase has this name.
  recorder.annotate('phase', 'finale');
  // @ts-expect-error: this detail is misspelled.
  recorder.annotate('crash', 'n1 crashed', { details: { lastLine: [] } });
  // @ts-expect-error: this mark needs a role.
  recorder.annotate('role', 'n1 leads');
  // @ts-expect-error: no mark has this name.
  annotationsNamed(recorder.annotations, 'roles');
  // @ts-expect-error: no mark has this name.
  expect(recorder.annotations.some(({ name }) => name === 'heel')).toBe(false);
  expectTypeOf(annotationsNamed(recorder.annotations, 'role')[0]?.details.term).toEqualTypeOf<
    number | undefined
  >();
});

test('a violation remains one if a detail is malformed, and an unknown annotation keeps its time', () => {
  expect(
    knownAnnotation(recorded('violation', 'two leaders', { details: { check: 'x', since: 'now' } })),
  ).toEqual(recorded('violation', 'two leaders', { details: { check: 'x' } }));
  expect(knownAnnotation(recorded('start-partition', 'halves'))).toEqual(recorded('other', 'halves'));
});

test('every annotation in a file becomes one that the schema accepts', async () => {
  const name = fc.constantFrom('kill', ...ANNOTATION_NAMES);
  const field = fc.constantFrom(
    'evidence',
    'fault',
    'since',
    'role',
    'lastLines',
    'facts',
    'cuts',
    'release',
  );
  await fc.assert(
    fc.property(
      name,
      fc.string(),
      fc.dictionary(field, fc.jsonValue({ maxDepth: 2 })),
      (one, what, details) => {
        expect(v.is(Annotation, knownAnnotation(recorded(one, what, { details })))).toBe(true);
      },
    ),
  );
});
