import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { headline } from '../headline.ts';
import { caseOfRun, junitXml } from '../junit.ts';
import { render } from '../markup/html.ts';
import { counterexampleSection, chainWithoutTimes } from '../sections/counterexample.ts';
import { verdictBlock } from '../terminal.ts';
import { causalRun, MISSED_CAUSE, type SessionOperation } from '../testing/chain.ts';
import { elementsOf, textOf } from '../testing/parse.ts';
import { oneOperation } from '../testing/runs.ts';
import { boxOf } from './figure/bar.ts';
import { figure } from './figure/figure.ts';
import { barWidth, layOut } from './figure/frame.ts';
import { proofOf, type Proof } from './proof.ts';

function reportOf(operations: readonly SessionOperation[]) {
  const { plan, result } = causalRun(oneOperation(), operations);
  const proof = (result.counterexample && proofOf(result.counterexample)) as Proof;
  return {
    plan,
    result,
    proof,
    section: () => render(counterexampleSection(proof, { plan, result, annotations: [] })),
  };
}

test('the terminal has a column for each session, with keys and moves, and then the steps in words', () => {
  const { plan, result } = reportOf(MISSED_CAUSE);
  expect(verdictBlock(plan, result, { colour: false, width: 110 }).split('\n\n').slice(1, 4).join('\n\n'))
    .toMatchInlineSnapshot(`
      "  Session 2 found nothing in x, although it had already read 2 from y, which session 1 wrote after learning
        that session 0 wrote 1 to x. The response came from n3. The session had moved there from n2. Active
        faults, which may be unrelated: partition n3 | n1 n2. At least 1 of 6 operations missed an earlier write.

            time    session 0 → n1    session 1 → n2              session 2 → n2
           0.000    1. x: write 1
           0.005    ░░ partition n3 | n1 n2 ░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░░
           0.010                      2. x: read → 1 (from 1.)
           0.020                      3. y: write 2
           0.040                                                  4. y: read → 2 (from 3.)
                                                                  moves to n3
           0.050                                                  5. x: read → null  ✗

        1. Session 0 wrote 1 to x.
        2. Session 1 read 1 from x (written in step 1).
        3. Then session 1 wrote 2 to y.
        4. Session 2 read 2 from y (written in step 3).
        5. Then session 2 found nothing in x. But it already knew about step 1 through steps 2 to 4.
        Causal consistency requires a session to see every write that its earlier reads and writes depend on, or a
        newer write."
    `);
});

test('the page numbers only the operations, and has their nodes, the moves and the faults between them', () => {
  const section = reportOf(MISSED_CAUSE).section();
  const steps = [...section.matchAll(/<li( class="[^"]*")?>(.*?)<\/li>/gs)].map(
    ([, kind = '', text = '']) => `${kind.includes('aside') ? '-' : '#'}${textOf(text).trimEnd()}`,
  );
  expect(steps).toMatchInlineSnapshot(`
    [
      "# 0.000 Session 0 wrote 1 to x. ( n1 responded)",
      "- 0.005 Fault: partition n3 | n1 n2 begins.",
      "# 0.010 Session 1 read 1 from x (written in step 1). ( n2 responded)",
      "# 0.020 Then session 1 wrote 2 to y. ( n2 responded)",
      "# 0.040 Session 2 read 2 from y (written in step 3). ( n2 responded)",
      "- Session 2 moves from n2 to n3 .",
      "# 0.050 Impossible: Then session 2 found nothing in x. But it already knew about step 1 through steps 2 to 4. ( n3 responded)",
    ]
  `);
});

test('JUnit, and the page of a file without times, have the steps', () => {
  const run = reportOf(MISSED_CAUSE);
  const step = 'Session 2 read 2 from y (written in step 3).';
  expect(junitXml([caseOfRun(run, 'results/run')])).toContain(`4. ${step}`);
  expect(textOf(render(chainWithoutTimes(run.result)))).toContain(`${step} (operation 4)`);
  expect(headline(run.plan, run.result).chip).toBe('Not causally consistent');
});

test('keys, values and nodes are never markup, and cannot control the terminal', () => {
  const hostile = '<blink>\u001b[2J';
  const { plan, result, section } = reportOf([
    [0, hostile, 'write', hostile, hostile],
    [0, `${hostile}2`, 'read', hostile, null],
  ]);
  expect(elementsOf(section())).not.toContain('blink');
  expect(verdictBlock(plan, result, { colour: false, width: 110 })).not.toContain('\u001b');
});

/**
 * Generates causal violations from random histories, in which a read returns either nothing or any earlier write to its
 * key.
 */
const violations = fc
  .array(fc.tuple(fc.nat(3), fc.nat(2), fc.boolean(), fc.constantFrom('x', 'y', 'z'), fc.nat(9)), {
    minLength: 16,
    maxLength: 24,
  })
  .map((drawn) =>
    drawn.map(([session, node, isWrite, key, age], i): SessionOperation => {
      const writes = drawn.slice(0, i).flatMap((other, value) => (other[2] && other[3] === key ? value : []));
      return [
        session,
        `n${node}`,
        isWrite ? 'write' : 'read',
        key,
        isWrite ? i : (writes.at(age < 8 ? -1 : -2) ?? null),
      ];
    }),
  )
  .map(reportOf)
  // Keep only violations whose proof includes a chain of causal dependencies. The report shows no such chain if the
  // reader's own node had already overwritten the value that was read.
  .filter(({ proof }) => proof !== undefined && proof.chain.length > 0);

test('the figure has an arrow from each write to its reader and to the read that missed it, and no bars overlap', async () => {
  await fc.assert(
    fc.property(violations, fc.constantFrom('wide', 'narrow' as const), ({ proof }, screen) => {
      const svg = render(figure(proof, screen));
      expect(svg).not.toMatch(/NaN|Infinity|undefined/);
      const drawn = (kind: string) =>
        [...svg.matchAll(new RegExp(`class="${kind}" data-from="(\\d+)" data-to="(\\d+)"`, 'g'))]
          .map(([, from, to]) => `${from} ${to}`)
          .toSorted();
      const reads = proof.operations.filter(({ f, output }) => f === 'read' && output !== null);
      // Each write stores its own id, so the value of a read identifies the write that it observed.
      expect(drawn('read-from')).toEqual(reads.map(({ id, output }) => `${String(output)} ${id}`).toSorted());
      expect(drawn('missed').some((arrow) => arrow.endsWith(` ${proof.impossible.id}`))).toBe(true);
      const frame = layOut(proof, screen);
      if (frame.size !== 'wide') return;
      for (const { operation, move } of proof.chain) {
        const { x, width } = boxOf(operation, proof, frame);
        expect(width).toBeGreaterThan(barWidth(operation, proof) - 1);
        const before = move && boxOf(move.after, proof, frame);
        if (before) expect(x - before.x - before.width).toBeGreaterThan(70);
      }
    }),
    { numRuns: 40 },
  );
});
