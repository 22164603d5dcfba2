import { expect, onTestFinished, test } from 'vitest';
import { waitingFor } from '../support/waiting.ts';
import { lineView } from './progress-view.ts';

test('a silent log says what Labrys is waiting for, and names the innermost wait', async () => {
  const { write } = process.stderr;
  let output = '';
  process.stderr.write = (text: string) => Boolean((output += text));
  onTestFinished(() => void (process.stderr.write = write));

  await using _view = lineView(100);
  using _planning = waitingFor('a plan');
  {
    using _compiling = waitingFor('a compiler');
    await expect.poll(() => output).toMatch(/^waiting for a compiler \(\d+ s so far\)$/m);
    expect(output).not.toContain('a plan');
  }
  await expect.poll(() => output).toMatch(/^waiting for a plan \(\d+ s so far\)$/m);
});
