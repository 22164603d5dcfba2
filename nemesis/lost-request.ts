import type { Fault } from '../harness/fault.ts';
import { loseMessages } from './shared/lost-messages.ts';

/**
 * Resets a connection instead of delivering a request. The caller sees the same error as after a lost reply. If it
 * assumes that whatever it has sent has arrived, the effect never occurs.
 */
const lostRequest: Fault = {
  name: 'lost-request',
  about: 'resets the connection between two services instead of delivering a request',
  confirmedBy: 'at least one of the system’s own requests was lost',
  needs: ['shape', 'connections'],
  variants: ['link'],
  forApplications: true,
  inject: (context, variant) => loseMessages(context, variant, 'requests'),
};

export default lostRequest;
