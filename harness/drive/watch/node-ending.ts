import type { ExitStatus, Node } from '../../runtime.ts';
import { excerptOf, SEARCHED_LINES } from '../../support/last-output.ts';
import type { Time } from '../../time.ts';
import type { RuntimeTraits } from '../../traits.ts';
import { withTimeout } from '../timeout.ts';

/** How long to wait for the last output of a real node after its process has exited. */
const OUTPUT_MS = 200;
const STATUS_TIMEOUT_MS = 2000;

export interface NodeEnding {
  /** The exit status of the node's process, or undefined if the runtime cannot determine it. */
  readonly exitStatus: ExitStatus | undefined;
  readonly lastLines: readonly string[];
}

/** Returns the exit status and the last output of a node that is down. Never rejects. */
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
