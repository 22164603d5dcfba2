import { expect, onTestFinished, test, vi } from 'vitest';
import { waitingFor } from '../support/waiting.ts';
import { openProgressView } from './progress-view.ts';

test('a log is never silent for ten seconds during a wait, and names the innermost wait', async () => {
  vi.useFakeTimers();
  const { write, isTTY } = process.stderr;
  const lines: { readonly at: number; readonly text: string }[] = [];
  const keep = (text: string): number => lines.push({ at: performance.now(), text });
  Object.assign(process.stderr, { write: keep, isTTY: false });
  onTestFinished(() => void (Object.assign(process.stderr, { write, isTTY }) && vi.useRealTimers()));

  await using _view = await openProgressView({ quiet: false });
  const began = performance.now();
  {
    using _planning = waitingFor('a plan');
    {
      using _compiling = waitingFor('a compiler');
      vi.advanceTimersByTime(30_000);
    }
    vi.advanceTimersByTime(30_000);
  }
  const times = [began, ...lines.map(({ at }) => at), performance.now()];
  expect(Math.max(...times.slice(1).map((at, i) => at - (times[i] as number)))).toBeLessThan(10_000);
  expect(lines[0]?.text).toMatch(/^waiting for a compiler \(\d+ s so far\)\n$/);
  expect(lines.at(-1)?.text).toMatch(/^waiting for a plan \(5\d s so far\)\n$/);

  lines.length = 0;
  vi.advanceTimersByTime(30_000);
  expect(lines).toEqual([]);
});
