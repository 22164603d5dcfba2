import { expect, test } from 'vitest';
import { untilAborted } from './sql-session.ts';

test('an aborted request closes its session and rejects, even if the library never settles it', async () => {
  const limit = new AbortController();
  let isClosed = false;
  const request = untilAborted(
    limit.signal,
    () => (isClosed = true),
    () => new Promise(() => {}),
  );
  limit.abort(new Error('too late'));
  await expect(request).rejects.toThrow('too late');
  expect(isClosed).toBe(true);
});
