import register from '../../../workloads/register.ts';
import { Violation } from '../../errors.ts';
import type { System } from '../../system.ts';
import inMemory from './in-memory.ts';

/**
 * Registers that can be written in several forms. With the option `flaw`, the form `lazy` forgets its write, or one of
 * the system's own checks finds wrong data or has no result.
 */
export default {
  ...inMemory,
  options: {
    flaw: { about: 'what is wrong', default: 'none', choices: ['none', 'form', 'data', 'copy', 'check'] },
  },
  forms: ['twice', 'lazy', 'copied'],
  clients: [
    {
      workload: register.name,
      definition: register,
      async open({ settings, time }) {
        const values = stores.get(time) ?? new Map<unknown, unknown>();
        stores.set(time, values);
        const step = <T>(act: () => T): Promise<T> => time.sleep(1).then(act);
        return {
          read: ({ key, form }) =>
            step(() => form({ plain: values, copied: new Map(values) }).get(key) ?? null),
          write: ({ key, value, form }) =>
            step(() => {
              const times = form({ plain: 1, twice: 2, lazy: settings.options['flaw'] === 'form' ? 0 : 1 });
              for (let i = 0; i < times; i++) values.set(key, value);
            }),
        };
      },
    },
  ],
  async verify(_, { settings: { options } }) {
    if (options['flaw'] === 'data') throw new Violation('an index lacks a row');
    if (options['flaw'] === 'copy') throw new Violation('a copy lacks a row', { kind: 'copies differ' });
    if (options['flaw'] === 'check') throw new Error('the server is busy');
    return 'every index';
  },
  admin: {
    rebuild: {
      about: 'rebuild an index and check it',
      async run(_, { settings: { options } }) {
        if (options['flaw'] === 'data') throw new Violation('the new index lacks a row');
        return 'rebuilt';
      },
    },
  },
} satisfies System;

const stores = new WeakMap<object, Map<unknown, unknown>>();
