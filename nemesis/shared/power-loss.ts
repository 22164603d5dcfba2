import type { Random } from '../../harness/random.ts';
import type { Node, UnsyncedData } from '../../harness/runtime.ts';
import { diskOf } from './disk-layers.ts';

/** The kinds of power failure. They differ in how much of the unsynced data survives (see {@link drawSurvivors}). */
export type PowerLoss = 'power-failure' | 'torn-writes' | 'lost-names';

/**
 * Named constants for the kinds of power failure. Each fault's source file passes its kind explicitly, so a user can
 * copy the file and rename the fault without changing its behavior.
 */
export const LOSS = { ofPages: 'power-failure', ofSomePages: 'torn-writes', ofNames: 'lost-names' } as const;

/**
 * Chooses how much unsynced data survives a power failure of the given kind. `keep` holds the surviving fractions (from
 * 0 to 1) of pages and of changes to file names. `writesBack` indicates whether the disk first persists some data on
 * its own (see {@link NodeDisk.writeBack}).
 */
export function drawSurvivors(
  kind: PowerLoss,
  nodes: readonly Node[],
  random: Random,
): { readonly keep: UnsyncedData; readonly writesBack: boolean } {
  const writesBack = kind === 'power-failure' && nodes.every(({ disk }) => disk?.writeBack);
  const someNames = (): number => (random.fraction() < 0.5 ? 0 : random.fraction());
  const names = kind === 'lost-names' ? someNames() : writesBack ? random.pick([0, 1]) : 1;
  return { keep: { pages: kind === 'torn-writes' ? 0.5 : 0, names }, writesBack };
}

/** Kills a simulated node, and discards its unsynced data at the same instant. */
export async function losePower(node: Node, kind: PowerLoss, random: Random): Promise<void> {
  const { keep, writesBack } = drawSurvivors(kind, [node], random);
  await node.kill();
  if (writesBack) await diskOf(node).writeBack?.();
  await diskOf(node).crash(keep);
}
