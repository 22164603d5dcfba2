import { escapeControls } from 'knossos-js/results';
import type { Node } from '../runtime.ts';
import type { DriveRequest } from './request.ts';
import { explain, withTimeout } from './timeout.ts';

const timeoutMs = 5000;
const MAX_LENGTH = 80;

/** The version of the tested system: as the first node reports it, or else its image. */
export async function systemVersion(request: DriveRequest): Promise<string | undefined> {
  const [node] = request.cluster.nodes;
  return node && (await versionAt(node, request));
}

/** The version that a node reports, or else its image. Rejects only if the run is interrupted. */
export async function versionAt(
  node: Node,
  { system, settings, time, signal, log }: DriveRequest,
): Promise<string | undefined> {
  try {
    const version = await withTimeout(
      time,
      timeoutMs,
      signal,
      async (limit) => (await system.version?.(node, { settings, time, signal: limit })) ?? node.image,
    );
    return version === undefined ? undefined : escapeControls(version.trim()).slice(0, MAX_LENGTH);
  } catch (error) {
    signal.throwIfAborted();
    log({ node: node.name, message: 'its version is unknown', reason: explain(error) });
    return undefined;
  }
}
