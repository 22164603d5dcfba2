import { expect, test } from 'vitest';
import register from '../../workloads/register.ts';
import { clientFor } from '../client.ts';
import type { System } from '../system.ts';
import { bringsWorkload } from './plugins.ts';

test('a workload in the file of a system replaces the included one of its name, unless it is that one', async () => {
  const brings = (workload: typeof register) => {
    const clients = [clientFor(workload, () => expect.unreachable())];
    return bringsWorkload(import.meta.filename, { clients } as unknown as System, workload.name);
  };
  expect(await brings(register)).toBe(false);
  expect(await brings({ ...register })).toBe(true);
  expect(await brings({ ...register, name: 'mine' })).toBe(true);
});
