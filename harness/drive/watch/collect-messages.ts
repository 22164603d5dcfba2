import type { MessageLog } from '../../record/message-log.ts';
import type { Node } from '../../runtime.ts';
import { collectBatches } from './collect-batches.ts';
import type { Readiness } from '../start/ready.ts';

export interface MessageCollection extends Readiness {
  readonly nodes: readonly Node[];
  readonly messageLog: MessageLog;
}

/**
 * Collects the nodes' message traces for the report, until the signal is aborted. Each node timestamps its events with
 * its own clock, which may be wrong. The times of each request and its response are therefore recorded as well, because
 * they put bounds on the clock's offset.
 */
export async function collectMessages(collection: MessageCollection, signal: AbortSignal): Promise<void> {
  const { system, time, messageLog } = collection;
  const ask = system.messages?.bind(system);
  if (ask === undefined) return;
  await collectBatches(
    {
      ...collection,
      ask,
      onBatch: ({ name }, { at, events }, asked) => {
        const answered = time.now();
        const shared = answered - Number(process.hrtime.bigint());
        messageLog.write({ node: name, asked, answered, at, shared, events });
      },
    },
    signal,
  );
}
