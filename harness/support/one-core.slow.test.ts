import { execFileSync, spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { expect, test } from 'vitest';

const canConfine = availableParallelism() > 1 && spawnSync('taskset', ['--version']).status === 0;
const unless = canConfine ? '' : ' (skipped: it needs taskset and two CPU cores)';

/**
 * Runs `steps` in a new process, and returns what `look()` has seen, which is whether the process was confined to a
 * single core. `takeTurns()` reports just enough turns to have the affinity reviewed.
 */
function confinedDuring(steps: string, env = process.env): unknown {
  const script = `
    import { availableParallelism } from 'node:os';
    import { noteTurn, releaseCore } from '${import.meta.resolve('./one-core.ts')}';
    const seen = [];
    const look = () => seen.push(availableParallelism() === 1);
    const takeTurns = () => Array.from({ length: 500 }, noteTurn);
    ${steps};
    console.log(JSON.stringify(seen));`;
  const words = ['--input-type=module', '--eval', script];
  return JSON.parse(execFileSync(process.execPath, words, { encoding: 'utf8', env }));
}

test.skipIf(!canConfine)(
  `a process stays on one core from its 500th turn until it is released${unless}`,
  () => {
    expect(confinedDuring('noteTurn(); look(); takeTurns(); look(); releaseCore(); look()')).toEqual([
      false,
      true,
      false,
    ]);
  },
);

test.skipIf(!canConfine)(`a process that gets too little of its core leaves it for a while${unless}`, () => {
  const sleep = 'await new Promise((resolve) => setTimeout(resolve, 600))';
  expect(confinedDuring(`takeTurns(); look(); ${sleep}; takeTurns(); look(); takeTurns(); look()`)).toEqual([
    true,
    false,
    false,
  ]);
});

test.skipIf(!canConfine)(`without taskset, a process keeps its cores${unless}`, () => {
  expect(confinedDuring('takeTurns(); look(); releaseCore()', { PATH: '/nonexistent' })).toEqual([false]);
});
