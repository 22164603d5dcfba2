import { expect, test } from 'vitest';
import type { ClockReading, Node } from '../../harness/runtime.ts';
import { realTime } from '../../harness/support/time-real.ts';
import { evidenceOfSkew, type Read } from './clock-evidence.ts';

const JUMP_MS = 23_500;
const time = realTime();

/** Builds the clock reading of a process whose monotonic clock is ahead. */
const ahead = (process: string, offsetMs: number): ClockReading => {
  const atMs = time.now() / 1e6;
  return { process, wall: { offsetMs: 0, atMs }, monotonic: { offsetMs, atMs } };
};

/**
 * Probes a jump of a node's clock, and returns the outcome, such as `confirmed`. The node runs a server and a newly
 * started process. `offsetsMs` gives the new process's clock offset at each successive reading, and `serverMs` is how
 * far the server's clock was ahead before the jump.
 */
async function outcomeFor(offsetsMs: readonly number[], serverMs = 0): Promise<string> {
  let look = 0;
  const read = async (): Promise<readonly ClockReading[]> => [
    ahead('server (1)', serverMs + JUMP_MS),
    ahead('client (2)', offsetsMs[Math.min(look++, offsetsMs.length - 1)] as number),
  ];
  const before: readonly Read[] = [{ node: 'n1', reading: ahead('server (1)', serverMs) }];
  const skew = { jumpMs: JUMP_MS };
  const nodes = [{ name: 'n1', clock: { read } } as unknown as Node];
  return (await evidenceOfSkew(time, nodes, { clock: 'monotonic', skew, before })).outcome;
}

test('a process that starts while the clocks are changed may get its clock a moment later', async () => {
  expect(await outcomeFor([0, JUMP_MS])).toBe('confirmed');
  expect(await outcomeFor([0])).toBe('indeterminate');
});

test('a new process has the clock of the one that started it', async () => {
  expect(await outcomeFor([400 + JUMP_MS], 400)).toBe('confirmed');
  expect(await outcomeFor([200 + JUMP_MS], 400)).toBe('indeterminate');
});

test.each([
  [true, 'confirmed'],
  [false, 'indeterminate'],
])(
  'processes that come and go do not decide about a strobe (the server has it: %s)',
  async (hasStrobe, expected) => {
    let look = 0;
    const read = async (): Promise<readonly ClockReading[]> => [
      ahead('server (1)', hasStrobe ? (++look % 2) * JUMP_MS : 0),
      ahead(`backend (${look + 2})`, 0),
    ];
    const nodes = [{ name: 'n1', clock: { read } } as unknown as Node];
    const skew = { strobe: { everyMs: 1, byMs: JUMP_MS } };
    expect((await evidenceOfSkew(time, nodes, { clock: 'monotonic', skew, before: [] })).outcome).toBe(
      expected,
    );
  },
);
