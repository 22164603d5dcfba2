/** The troubled store with a leader and the default limit on silence, which is 15 s if an election may take 5 s. */
import { defineSystem } from 'labrys';
import { kitClient, kitSystem } from 'labrys/kit/system';
import register from 'labrys/workloads/register';
import protocol from './node.ts';

const store = kitSystem({
  name: 'troubled-store',
  about: 'one store behind two proxies, which is slow to take over as their leader',
  module: new URL('./node.ts', import.meta.url),
  protocol,
  options: { trouble: { about: 'what goes wrong', default: 'none' } },
  hasLeader: true,
  clients: [kitClient(register)],
});

export default defineSystem({ ...store, electionSeconds: 5, limits: { isolatedWrites: 'any' } });
