import { escapeControls } from 'knossos-js/results';
import { EnvironmentError } from '../../errors.ts';
import type { Node } from '../../runtime.ts';
import type { DriveRequest } from '../request.ts';
import { explain, withTimeout } from '../timeout.ts';
import { masked } from '../../support/secrets.ts';

const timeoutMs = 5000;
const MAX_LENGTH = 80;
const ATTEMPTS = 3;

/**
 * Queries the first node for the version of the system under test. If the node reports none, the name of its image is
 * returned instead.
 *
 * If `--option version` requests a version, this function throws an {@link EnvironmentError} unless a node confirms it.
 * That applies to containers too, because the packages from which an image is built can change.
 */
export async function systemVersion(request: DriveRequest): Promise<string | undefined> {
  const { nodes } = request.cluster;
  const wanted = requestedVersion(request);
  const [first] = nodes;
  if (first === undefined) return undefined;
  if (wanted === undefined) return await versionAt(first, request);
  const mismatch = (problem: string): Error =>
    new EnvironmentError(`--option version=${wanted}: ${problem}`, {
      hint: 'The verdict might apply to a different version. Check which program the recipe starts.',
    });
  // Try every node several times, because some nodes may run other programs, and a busy node may not respond in time.
  for (let i = 0; i < ATTEMPTS; i++)
    for (const node of nodes) {
      const reported = await reportedVersion(node, request);
      if (reported === undefined) continue;
      if (isVersion(reported, wanted)) return reported;
      throw mismatch(`${node.name} runs version ${reported}`);
    }
  throw mismatch(`${first.name} does not report its version`);
}

/**
 * Returns the version that `--option version` requests, if the nodes can confirm it. Confirmation is impossible if the
 * system has no way to query its nodes, or if the value is a name such as `latest`. A version that Labrys installs must
 * always be confirmed.
 */
function requestedVersion({ system, settings }: DriveRequest): string | undefined {
  const [option, wanted] = [system.options?.['version'], settings.options['version']];
  if (option === undefined || wanted === undefined || wanted === option.default) return undefined;
  return option.install !== undefined || (system.version !== undefined && /^\d/.test(wanted))
    ? wanted
    : undefined;
}

/**
 * Returns whether the reported version matches the requested version. For example, if `14.1` is requested, then `14.1`,
 * `14.1.2` and `14.1-log` match, but `14.12` does not.
 */
const isVersion = (reported: string, wanted: string): boolean =>
  reported.startsWith(wanted) && !/^\w/.test(reported.slice(wanted.length));

/**
 * Returns the version that a node reports or, failing that, the name of its image. Rejects only if the run is
 * interrupted.
 */
export const versionAt = (node: Node, request: DriveRequest): Promise<string | undefined> =>
  reportedVersion(node, request, node.image);

/** Returns the version that a node reports, `fallback` if it has none to report, or undefined if the query fails. */
async function reportedVersion(
  node: Node,
  { system, settings, time, signal, log }: DriveRequest,
  fallback?: string,
): Promise<string | undefined> {
  try {
    const version = await withTimeout(
      time,
      timeoutMs,
      signal,
      async (limit) => (await system.version?.(node, { settings, time, signal: limit })) ?? fallback,
    );
    return version === undefined ? undefined : escapeControls(masked(version.trim())).slice(0, MAX_LENGTH);
  } catch (error) {
    signal.throwIfAborted();
    log({ node: node.name, message: 'its version is unknown', reason: explain(error) });
    return undefined;
  }
}
