import register from '../../../workloads/register.ts';
import { kitClient, kitSystem } from '../system.ts';
import protocol from './throwing-protocol.ts';

export default kitSystem({
  name: 'throwing-primary',
  module: new URL('./throwing-protocol.ts', import.meta.url),
  protocol,
  hasLeader: true,
  expectedErrors: [/was not begun|goes on|is complete/],
  clients: [kitClient(register)],
});
