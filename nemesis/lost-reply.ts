import type { Fault } from '../harness/fault.ts';
import { CLIENTS } from '../harness/runtime.ts';
import { loseMessages } from './shared/lost-messages.ts';
import { OCCASIONAL } from './shared/swarm-weights.ts';

/**
 * Lets a request arrive and be executed, but resets the connection instead of delivering the reply. The caller cannot
 * know whether the request took effect. If the caller assumes that the request failed, and retries without an
 * idempotency key, the effect occurs twice.
 */
const lostReply: Fault = {
  name: 'lost-reply',
  about: 'lets requests through, but resets the connection instead of delivering the reply',
  confirmedBy: 'at least one of the system’s own replies was lost',
  needs: ['shape', 'connections'],
  variants: ['link'],
  namedVariants: [CLIENTS],
  swarmWeight: OCCASIONAL,
  inject: (context, variant) => loseMessages(context, variant, 'replies'),
};

export default lostReply;
