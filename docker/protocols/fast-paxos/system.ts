import consensus from 'labrys/workloads/consensus';
import { kitClient, kitSystem } from 'labrys/kit/system';
import { bugs } from './bugs.ts';
import protocol from './fast-paxos.ts';

export default kitSystem({
  name: 'fast-paxos',
  about: 'single-decree Fast Paxos: one round trip without conflicts, and Basic Paxos otherwise',
  module: new URL('./fast-paxos.ts', import.meta.url),
  protocol,
  size: 5,
  bugs,
  progress: 'clean failures',
  // Paxos does not bound the time for which two proposers can interrupt each other.
  expectedErrors: [/no value was chosen within/],
  clients: [kitClient(consensus)],
});
