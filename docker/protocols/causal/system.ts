import { kitClient, kitSystem } from 'labrys/kit/system';
import map from 'labrys/workloads/map';
import sessions from 'labrys/workloads/sessions';
import { bugs } from './bugs.ts';
import protocol from './causal.ts';

export default kitSystem({
  name: 'causal',
  about:
    'a causally consistent store as in Bayou: every node accepts writes, and sessions carry version vectors',
  module: new URL('./causal.ts', import.meta.url),
  protocol,
  promises: ['causal'],
  bugs,
  clients: [kitClient(sessions), kitClient(map)],
});
