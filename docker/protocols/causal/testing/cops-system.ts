import { kitClient, kitSystem } from 'labrys/kit/system';
import sessions from 'labrys/workloads/sessions';
import protocol, { bugs } from './cops.ts';

export default kitSystem({
  name: 'cops',
  module: new URL('./cops.ts', import.meta.url),
  protocol,
  promises: ['causal'],
  bugs,
  clients: [kitClient(sessions)],
});
