/** The register of node.ts as a system. The variable `KNOWN` lists its known problems in JSON. */
import { Violation, type Call, type ClientBinding, type System } from 'labrys';
import { kitClient, kitSystem } from 'labrys/kit/system';
import register from 'labrys/workloads/register';
import protocol from './node.ts';

const binding: ClientBinding = kitClient(register);

/** A client that treats a failed assertion in the store as a violation. */
const strict: ClientBinding = {
  ...binding,
  async open(connection) {
    const client = await binding.open(connection);
    const ask = (f: string) => async (call: Call) =>
      await client[f]?.(call).catch((error: Error) => {
        throw error.message.includes('assertion failed') ? new Violation(error.message) : error;
      });
    return { read: ask('read'), write: ask('write'), cas: ask('cas') };
  },
};

const system = kitSystem({
  name: 'planted',
  about: 'a register with planted bugs',
  module: new URL('./node.ts', import.meta.url),
  protocol,
  limits: { isolatedWrites: 'any', silence: 'any' },
  clients: [strict],
  known: JSON.parse(process.env['KNOWN'] ?? '[]'),
  ...(process.env['PLANTED']?.includes('event') && {
    specification: () => ({
      name: 'Events',
      initial: () => [{}],
      actions: { Start: (state) => [state], A: () => [], B: () => [] },
    }),
  }),
});

export default {
  ...system,
  ...(process.env['PLANTED']?.includes('report') && {
    printedReports: (line: string) => (line.includes('elected') ? { leaderOf: Number.NaN } : undefined),
  }),
} satisfies System;
