import type { ExitStatus, Node } from '../runtime.ts';
import { excerptOf, SEARCHED_LINES } from '../support/last-output.ts';
import type { Time } from '../time.ts';
import type { RuntimeTraits } from '../traits.ts';
import { withTimeout } from './timeout.ts';

/** How long after the end of a real node its last output may arrive. */
const OUTPUT_MS = 200;
const STATUS_TIMEOUT_MS = 2000;

export interface NodeEnding {
  /** Undefined if the runtime does not know it. */
  readonly exitStatus: ExitStatus | undefined;
  readonly lastLines: readonly string[];
}

/** How a dead node has ended. Never rejects. */
export async function endingOf(
  node: Node,
  { time, traits }: { readonly time: Time; readonly traits: RuntimeTraits },
): Promise<NodeEnding> {
  const exitStatus = await withTimeout(time, STATUS_TIMEOUT_MS, undefined, async () =>
    node.exitStatus?.(),
  ).catch(() => undefined);
  if (!traits.hasVirtualTime) await time.sleep(OUTPUT_MS);
  return { exitStatus, lastLines: excerptOf(node.lastLines(SEARCHED_LINES)) };
}
