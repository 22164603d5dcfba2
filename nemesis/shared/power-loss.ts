import type { Random } from '../../harness/random.ts';
import type { Node, UnsyncedData } from '../../harness/runtime.ts';
import { diskOf } from './disk-fault.ts';

/** The kinds of power failure. They differ in what survives of the unsynced data, see {@link drawSurvivors}. */
export type PowerLoss = 'power-failure' | 'torn-writes' | 'lost-names';

/** The same kinds, for the files of the faults. A copy of such a file may change its name, and must still do the same. */
export const LOSS = { ofPages: 'power-failure', ofSomePages: 'torn-writes', ofNames: 'lost-names' } as const;

/** What a power failure of this kind keeps, and whether {@link NodeDisk.writeBack} comes first. The shares are from 0 to 1. */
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

/** Kill a simulated node, and discard unsynced data in the same instant. */
export async function losePower(node: Node, kind: PowerLoss, random: Random): Promise<void> {
  const { keep, writesBack } = drawSurvivors(kind, [node], random);
  await node.kill();
  if (writesBack) await diskOf(node).writeBack?.();
  await diskOf(node).crash(keep);
}
