import { expect, test } from 'vitest';
import { covers, hasExpired, type KnownEntry } from '../../known-problem.ts';
import * as samples from '../../report/testing/runs.ts';
import type { KnownStatus } from './known-violations.ts';
import type { NightPlan } from './night-plan.ts';
import { campaignOf, type Change } from './campaign.ts';
import { signaturesOf } from '../../record/signature.ts';
import { noteOf } from '../reports/sentences.ts';
import { changes } from '../overview/changes.ts';
import { headlineOf } from '../overview/summary.ts';
import { trendLine, type TrendLine } from '../../report/trend/trend.ts';

const base = trendLine(samples.staleRead().plan, samples.staleRead().result);
const entry: KnownEntry = { signature: 'kv/set/lost', reason: 'by design', until: '2026-10-20' };
const nightName = (n: number) => `2026-10-${String(n).padStart(2, '0')}T02-00-00`;

/**
 * Builds the nightly results of one test from a string. Each word is a night, and each letter is a run: `p` passed, `l`
 * showed the known violation, `u` showed its signature in other circumstances, `n` showed a different violation, `b`
 * showed both, and `c` could not run. A capital letter means that the run reused the most recent seed that showed the
 * known violation.
 */
function campaign(
  words: string,
  known: readonly KnownEntry[] = [entry],
  source: 'system' | 'configuration' = 'configuration',
) {
  const shown: Readonly<Record<string, readonly string[]>> = {
    l: ['kv/set/lost/insert'],
    u: ['kv/set/lost/insert'],
    n: ['kv/set/unexpected'],
    b: ['kv/set/lost/insert', 'kv/set/unexpected'],
  };
  const planOf = (n: number): NightPlan => ({
    format: 'labrys/night@1',
    night: nightName(n),
    tests: [{ test: 'mine', shard: 1 }],
    known: source === 'system' ? [] : known,
  });
  let seed = 0;
  const nights = words.split(' ');
  const lines = nights.flatMap((runs, i) =>
    [...runs].map((letter, n): TrendLine => {
      const signatures = shown[letter.toLowerCase()] ?? [];
      if (signatures.some((one) => one.includes('lost'))) seed = 100 * i + n;
      const verdict = signatures.length > 0 ? 'violation' : /p/i.test(letter) ? 'pass' : 'could-not-run';
      const line: TrendLine = {
        ...base,
        run: `r${i}-${n}`,
        night: nightName(i + 1),
        test: 'mine',
        seed: letter === letter.toUpperCase() ? seed : 100 * i + n,
        verdict,
        signatures,
      };
      const symptoms = signatures.map((name) => {
        const match = known.find((one) => covers(one, name) && !hasExpired(one, line.night));
        const isListed = match !== undefined && !/u/i.test(letter);
        return { name, ...(isListed && { known: { reason: match.reason, source } }) };
      });
      return { ...line, symptoms };
    }),
  );
  return campaignOf(lines, planOf(nights.length));
}

test.each<readonly [nights: string, change: Change['kind'] | undefined, state: KnownStatus['state']]>([
  ['p p', undefined, 'not run'],
  ['p l', 'known', 'shown'],
  ['p b', 'new', 'shown'],
  ['l n', 'new', 'absent'],
  ['l p', undefined, 'absent'],
  // The violation counts as fixed only after the seed that showed it and ten new seeds have passed.
  ['l ppppp ppppp', undefined, 'absent'],
  ['l pppppppppPPP', undefined, 'absent'],
  ['l ppppppppppP', 'fixed', 'fixed'],
  ['l ppppp Pppppp p', undefined, 'fixed'],
  // Only one run in three showed the violation, so ten passes could be luck.
  ['lpp Ppppppppppp', undefined, 'absent'],
  ['lpp Ppppppppppp ppppp', 'fixed', 'fixed'],
  ['l ppppppppppC', 'could-not-run', 'absent'],
  ['l ppppppppppN', 'new', 'fixed'],
  ['l b l b', 'still', 'shown'],
  ['l pPPL', undefined, 'shown'],
  // A known result is a change only once, even if the test passes in between.
  ['l', undefined, 'shown'],
  ['l l', undefined, 'shown'],
  ['l p l', undefined, 'shown'],
  ['l c l', undefined, 'shown'],
  ['u l', 'known', 'shown'],
  // The same signature is news if it appears in circumstances that the entry does not describe.
  ['l u', 'new', 'shown'],
  ['l lul', 'new', 'shown'],
  [Array(21).fill('l').join(' '), 'new', 'expired'],
])('after the nightly runs %s, the change is %s and the known violation is %s', (nights, change, state) => {
  const { tests, known } = campaign(nights);
  expect([tests[0]?.change?.kind, known[0]?.state]).toEqual([change, state]);
});

test('the headline asks to remove the entry of a fixed violation', () => {
  expect(headlineOf(campaign('l l')).text).toBe('No new violation, 1 test with known problems');
  expect(headlineOf(campaign('l Ppppppppppp')).text).toBe('1 known violation fixed: remove its entry');
  expect(campaign('l Ppp').known.map((status) => noteOf(status)?.text)).toEqual([
    expect.stringMatching(/took 1 test to find.* 2 tests with new seeds.* fixed after 10/),
  ]);
});

test('nobody is asked to confirm the fix of a problem that the system itself declares', () => {
  const { states, tests } = campaign('l p l Ppppppppppp', [entry], 'system');
  expect([states, tests[0]?.change]).toEqual([[], undefined]);
  expect(campaign('l lu', [entry], 'system').tests[0]?.change).toEqual({ kind: 'new' });
});

test('a required violation must appear in every nightly run', () => {
  const required = [{ ...entry, required: true }];
  const stateAfter = (nights: string) => campaign(nights, required).known[0]?.state;
  expect(['p', 'l p', 'n', 'p pl'].map(stateAfter)).toEqual(['missed', 'missed', 'missed', 'shown']);
  expect(headlineOf(campaign('l p', required)).text).toBe('1 required violation missed');
});

test('a problem with several signatures is neither fixed nor missed while it shows one of them', () => {
  const both = [entry, { ...entry, signature: 'kv/set/unexpected' }];
  const { known, states } = campaign('l Nnnnnnnnnnn n', both);
  expect(known.map(({ state }) => state)).toEqual(['not run', 'shown']);
  expect(states.map(({ kind }) => kind)).toEqual(['again']);
  const required = both.map((one) => ({ ...one, required: true }));
  expect(campaign('n', required).known.map(({ state }) => state)).toEqual(['not run', 'shown']);
  expect(campaign('n', [{ ...entry, required: true }, ...both.slice(1)]).known[0]?.state).toBe('missed');
});

test('the overview does not list the absence of a known violation as a change', () => {
  expect(changes(campaign('l p p'), new Set())).toBe('');
});

test('a signature does not depend on the seed, and tells violations with faults from those without', () => {
  const { plan, result } = samples.staleRead();
  const [signature = ''] = signaturesOf(plan, result);
  expect(signature).toMatch(/^toykv\/register\/linearizable\//);
  expect(signaturesOf({ ...plan, seed: 1 }, result)).toEqual([signature]);
  expect(signaturesOf({ ...plan, faults: [] }, result)[0]).toContain('/register without faults/');
  expect(signaturesOf(plan, samples.pass().result)).toEqual([]);
});

test('a signature has the options of a nightly test, however they are written', () => {
  const { plan, result } = samples.staleRead();
  for (const test of ['toykv --option wait=0', 'toykv --option=wait=0'])
    expect(signaturesOf({ ...plan, night: { name: '', test } }, result)[0]).toMatch(/^toykv wait=0\//);
});

test('a required entry is not satisfied by another known problem with the same signature', () => {
  const rare = { ...entry, reason: 'after a kill', when: { after: ['kill'] }, required: true };
  const statesOf = (known: readonly KnownEntry[]) => campaign('l', known).known.map(({ state }) => state);
  expect([statesOf([entry, rare]), statesOf([rare])]).toEqual([['shown', 'missed'], ['shown']]);
});
