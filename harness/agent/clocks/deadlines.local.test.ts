import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { thisMachine } from '../../provision/local/this-machine.ts';
import { commandPath } from '../../support/command-path.ts';
import { testFolder } from '../../support/testing/test-folder.ts';
import type { AgentProcess } from '../agent.ts';
import { ProcessClocks } from './process-clocks.ts';
import { unlessInside } from '../../provision/local/testing/test-environment.ts';

const folder = testFolder('deadlines');
/** A jump that is much longer than the test's time limit, so that a stalled wait makes the test fail. */
const jump = { jumpMs: 3_600_000 };

let machine: AgentProcess;
beforeAll(async () => void (machine = await thisMachine(() => {})));
afterAll(() => machine[Symbol.asyncDispose]());

/** Starts a program that prints a line after each of its waits. */
async function start([command = '', ...argv]: readonly string[]) {
  const child = spawn(command, argv, { stdio: ['ignore', 'pipe', 'inherit'] });
  const lines = createInterface({ input: child.stdout });
  const clocks = new ProcessClocks(
    machine.agent,
    async () => [child.pid as number],
    () => {},
  );
  await once(lines, 'line');
  return {
    clocks,
    async wakesAgain() {
      for (let count = 0; count < 3; count++) await once(lines, 'line');
    },
    async [Symbol.asyncDispose]() {
      await clocks[Symbol.asyncDispose]();
      child.kill('SIGKILL');
    },
  };
}

function unlessInstalled(tool: string): readonly [boolean, string] {
  if (!unlessInside.here) return [true, unlessInside.reason];
  if (process.arch !== 'x64') return [true, ' (skipped: waits can be ended only on x86-64)'];
  return commandPath(tool) === undefined ? [true, ` (skipped: ${tool} is not installed)`] : [false, ''];
}

const [lacksC, whyNoC] = unlessInstalled('gcc');
describe.skipIf(lacksC)(`a program in C${whyNoC}`, () => {
  const waits = join(folder, 'waits');
  beforeAll(() => {
    execFileSync('gcc', ['-pthread', join(import.meta.dirname, 'testing/programs/waits.c'), '-o', waits]);
  });

  for (const clock of ['wall', 'monotonic'] as const)
    test.each(['condition', 'sleep', 'timerfd', 'duration'])(
      `keeps waking from a %s while its ${clock} clock is ahead`,
      async (how) => {
        await using program = await start([waits, how, clock]);
        await program.clocks.set(clock, jump);
        await program.wakesAgain();
        const isRefused = (await program.clocks.whyNotSkewed('monotonic')) !== undefined;
        expect(isRefused).toBe(clock === 'monotonic' && how !== 'duration');
        expect(await program.clocks.whyNotSkewed('wall')).toBeUndefined();
      },
    );
});

const [lacksJava, whyNoJava] = unlessInstalled('javac');
test.skipIf(lacksJava)(
  `the JVM’s monotonic clock is refused, and does not stall it${whyNoJava}`,
  async () => {
    const loop = 'for (;;) { Thread.sleep(50); System.out.println(); }';
    const file = join(folder, 'Sleep.java');
    writeFileSync(file, `class Sleep { public static void main(String[] a) throws Exception { ${loop} } }`);
    await using program = await start(['java', '-XX:+UseSerialGC', '-XX:-UsePerfData', file]);
    expect(await program.clocks.whyNotSkewed('monotonic')).toMatch(/^java passes deadlines/);
    await program.clocks.set('monotonic', jump);
    await program.wakesAgain();
  },
);

test.skipIf(!unlessInside.here)(`Node’s monotonic clock can be skewed${unlessInside.reason}`, async () => {
  await using program = await start([process.execPath, '--eval', 'setInterval(console.log, 50)']);
  expect(await program.clocks.whyNotSkewed('monotonic')).toBeUndefined();
});
