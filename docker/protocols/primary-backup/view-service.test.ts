import { expect, test } from 'vitest';
import type { Clock } from '../../../harness/kit/index.ts';
import { openJournal } from '../../../harness/kit/journal.ts';
import type { View } from './messages.ts';
import { ViewService } from './view-service.ts';

test('a late ping from before a restart does not depose the primary, which may hold a lease', async () => {
  const disk = openJournal({ records: [], write: () => {}, sync: async () => {} });
  const service = new ViewService(disk, { monotonic: () => 0 } as Clock, ['n2', 'n3'], undefined);
  const ping = (from: string, boot: number): Promise<View> =>
    service.ping(from, {
      boot,
      acknowledges: service.view?.number ?? 0,
      position: { epoch: 0, length: 0 },
      silent: [],
    });
  for (const node of ['n2', 'n3', 'n2', 'n2']) await ping(node, 2);
  const { view } = service;
  expect(view).toMatchObject({ primary: 'n2', boot: 2, backups: ['n3'] });
  expect(await ping('n2', 1)).toEqual(view);
  // A real restart still ends the view.
  expect((await ping('n2', 3)).epoch).toBeGreaterThan(view?.epoch as number);
});
