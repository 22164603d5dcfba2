import sessions from '../../../workloads/sessions.ts';
import { kitClient, kitSystem } from '../system.ts';
import protocol from './counting-protocol.ts';

export default kitSystem({
  name: 'counting',
  module: new URL('./counting-protocol.ts', import.meta.url),
  protocol,
  clients: [kitClient(sessions)],
});
