/** Lets a test choose whether a power failure can destroy the files that a new cluster wrote before the load. */
import type { Node, SystemContext, SystemOption } from 'labrys';

/**
 * The option `installation`, for a product that is known not to sync the files of its first start. A swarm chooses
 * `synced`, because the known losses would end most tests that have power failures, and hide other bugs.
 */
export const installationOption: SystemOption = {
  about:
    'with synced, the files of a new cluster are on disk before the load begins; with fresh, a power failure can destroy them',
  default: 'fresh',
  choices: ['fresh', 'synced'],
  variations: ['synced'],
};

/** Syncs every file and directory of the nodes if the test has `installation=synced`. Call it at the end of `setup`. */
export async function syncInstallation(
  nodes: readonly Node[],
  { settings, signal }: SystemContext,
): Promise<void> {
  if (settings.options['installation'] !== 'synced') return;
  await Promise.all(
    nodes.map(async (node) => node.exec?.(['find', '.', '-exec', 'sync', '{}', '+'], signal)),
  );
}
