/**
 * The protocol kit's example system. In the first test with a given `marker`, the run's clock reports an overloaded machine,
 * and every operation fails. A real overload would disturb the other test files.
 */
import { existsSync, writeFileSync } from 'node:fs';
import example from '../../kit/example/system.ts';
import type { System } from '../../system.ts';

let isOverloaded = false;
const refuse = (): Promise<never> => Promise.reject(new Error('no time to answer'));

export default {
  ...example,
  options: { marker: { about: 'a file that the first test creates', default: '' } },
  async setup(_, { settings, time }) {
    const { marker = '' } = settings.options;
    isOverloaded = marker !== '' && !existsSync(marker);
    if (!isOverloaded) return;
    writeFileSync(marker, '');
    Object.assign(time, { slowdown: () => 16 });
  },
  clients: example.clients.map((binding) => ({
    ...binding,
    open: async (connection) =>
      isOverloaded ? { read: refuse, write: refuse } : await binding.open(connection),
  })),
} satisfies System;
