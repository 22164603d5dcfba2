import type { Member, Recipe } from 'labrys';
import { CONFIG, configOf, peerOf } from './config.ts';

/** The ports of etcd, for a system that has a member of it on each node. */
export const ETCD_PORTS = { client: 2379, peer: 2380 };

const quote = (word: string): string => `'${word.replaceAll("'", String.raw`'\''`)}'`;

/** The recipe of a node with a member of etcd and other programs, which run in its data folder. It ends when one of them does. */
export function besideEtcd(
  self: Member,
  members: readonly Member[],
  commands: readonly (readonly string[])[],
  files: Recipe['files'],
): Recipe {
  const lines = [['etcd', '--config-file', CONFIG], ...commands].map(
    (words) => `${words.map(quote).join(' ')} &\n`,
  );
  return {
    command: ['bash', '-c', `cd "$1"\n${lines.join('')}wait -n`, 'bash', self.data],
    files: { ...files, [CONFIG]: configOf(self, members.map(peerOf).join()) },
  };
}
