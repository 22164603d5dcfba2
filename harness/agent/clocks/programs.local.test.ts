import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { correctClock, type Skew } from '../../runtime.ts';
import { seeded } from '../../random.ts';
import { unlessInside } from '../../provision/local/testing/test-environment.ts';
import { thisMachine } from '../../provision/local/this-machine.ts';
import type { AgentProcess } from '../agent.ts';
import {
  missingTool,
  languages,
  type ClockProgram,
  startProgram,
  type ProgramClocks,
} from './testing/program.ts';
import { ProcessClocks } from './process-clocks.ts';
import { testFolder } from '../../support/testing/test-folder.ts';

/**
 * How many times to change the clocks while the test program reads the time continuously. Set LABRYS_STRESS to 1000 for
 * a thorough test.
 */
const changes = Number(process.env['LABRYS_STRESS'] ?? 40);

const folder = testFolder('programs');
let helper: AgentProcess;
beforeAll(async () => {
  helper = await thisMachine(() => {});
});
afterAll(async () => {
  await helper[Symbol.asyncDispose]();
});

const clocksOf = (pid: number): ProcessClocks =>
  new ProcessClocks(
    helper.agent,
    async () => [pid],
    () => {},
  );

for (const language of languages) {
  const missing = missingTool(language);
  const unless = missing === undefined ? unlessInside.reason : ` (skipped: ${missing} is not installed)`;

  describe.skipIf(unless !== '')(`a program in ${language.name}${unless}`, () => {
    let program: ClockProgram;
    let clocks: ProcessClocks;
    let command: readonly string[];
    beforeAll(async () => {
      command = language.make(folder);
      program = await startProgram(command);
      clocks = clocksOf(program.pid);
    });
    afterAll(async () => {
      await clocks[Symbol.asyncDispose]();
      await program[Symbol.asyncDispose]();
    });

    test('has the clocks that were set, then correct ones again; our own do not change', async () => {
      const before = await program.readClocks();
      await clocks.set('wall', { offsetMs: 90_000 });
      await expectAhead(program, before, { wallMs: 90_000, monotonicMs: 0 });
      await clocks.set('wall', { offsetMs: -30_000 });
      await expectAhead(program, before, { wallMs: -30_000, monotonicMs: 0 });
      await clocks.set('monotonic', { jumpMs: 5_000 });
      await expectAhead(program, before, { wallMs: -30_000, monotonicMs: 5_000 });
      expect(Math.abs(Date.now() - performance.timeOrigin - performance.now())).toBeLessThan(10_000);
      await clocks.set('monotonic', correctClock);
      await clocks.set('wall', correctClock);
      await expectAhead(program, before, { wallMs: 0, monotonicMs: 0 });
    });

    test.each(['wall', 'monotonic'] as const)(
      'its %s clock runs fast, and then continues from there',
      async (clock) => {
        const start = await program.readClocks();
        const began = performance.now();
        await clocks.set(clock, { rate: 5 });
        await sleep(100);
        await clocks.set(clock, {});
        const maxGain = 4 * (performance.now() - began);
        const now = await program.readClocks();
        const gained = now[`${clock}Ms`] - start[`${clock}Ms`];
        const clockErrorMs = start.errorMs + now.errorMs;
        expect(gained).toBeGreaterThan(4 * 99 - clockErrorMs);
        expect(gained).toBeLessThan(maxGain + clockErrorMs);
      },
    );

    test('shows the time that readClocks reports', async () => {
      for (const offsetMs of [0, 1234.5, -50_000]) {
        await clocks.set('wall', { offsetMs });
        const [reading] = await clocks.read();
        const { wallMs, errorMs } = await program.readClocks();
        expect(Math.abs((reading?.wall.offsetMs ?? Infinity) - offsetMs)).toBeLessThan(0.5);
        expect(Math.abs((reading?.wall.offsetMs ?? Infinity) - wallMs)).toBeLessThan(errorMs);
      }
      expect(program.complaints).toEqual([]);
    });

    test(`survives ${changes} changes while its threads read the time continuously`, async () => {
      await using busy = await startProgram(command, 8);
      await using busyClocks = clocksOf(busy.pid);
      const random = seeded(7);
      for (let i = 0; i < changes; i++) {
        await busyClocks.set('wall', random.pick(wallSkews));
        // In the first half of the test, we reset the clock between changes, so that the program's clock functions are
        // repeatedly patched and restored. In the second half, the monotonic clock stays ahead, so the patches stay in
        // place.
        if (i >= changes / 2) await busyClocks.set('monotonic', random.pick(monotonicSkews));
        else if (i % 2 === 1) await busyClocks.set('wall', correctClock);
        await sleep(random.below(10));
        expect(busy.ended()).toBeUndefined();
      }
      await busyClocks.set('wall', correctClock);
      const { wallMs, errorMs } = await busy.readClocks();
      expect(Math.abs(wallMs)).toBeLessThan(errorMs);
      expect(busy.complaints).toEqual([]);
    });
  });
}

const wallSkews: readonly Skew[] = [
  { offsetMs: 3_000 },
  { jumpMs: -60_000 },
  { rate: 3 },
  { rate: 0.2 },
  { offsetMs: 0, strobe: { everyMs: 3, byMs: 500 } },
];
/** Skews for the monotonic clock, none of which makes it jump backwards. */
const monotonicSkews: readonly Skew[] = [{}, { rate: 4 }, { rate: 0.3 }, { jumpMs: 250 }];

const sleep = (ms: number): Promise<void> => new Promise((done) => setTimeout(done, ms));

/**
 * Asserts how far a program's clocks are ahead. Its wall clock is compared with ours, but its monotonic clock is
 * compared with an earlier reading, because monotonic clocks have no common origin.
 */
async function expectAhead(
  program: ClockProgram,
  before: ProgramClocks,
  ahead: { readonly wallMs: number; readonly monotonicMs: number },
): Promise<void> {
  const now = await program.readClocks();
  expect(Math.abs(now.wallMs - ahead.wallMs)).toBeLessThan(now.errorMs);
  expect(Math.abs(now.monotonicMs - before.monotonicMs - ahead.monotonicMs)).toBeLessThan(
    before.errorMs + now.errorMs,
  );
}

test.skipIf(unlessInside.reason !== '')(
  `a child that is forked while its parent is being skewed can be skewed too${unlessInside.reason}`,
  async () => {
    const forks =
      '$| = 1; print "\\n"; for (1 .. 300) { fork or last; select undef, undef, undef, 0.0002 } sleep 600';
    const parent = spawn('perl', ['-e', forks], { detached: true });
    const pid = parent.pid as number;
    onTestFinished(() => void process.kill(-pid, 'SIGKILL'));
    await once(parent.stdout, 'data');
    const pids = [pid];
    await using clocks = new ProcessClocks(
      helper.agent,
      async () => pids,
      () => {},
    );
    await clocks.set('wall', { offsetMs: 90_000 });
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean);
    pids.push(...children.map(Number));
    await expect(clocks.set('wall', { offsetMs: 30_000 })).resolves.toBeUndefined();
  },
);
