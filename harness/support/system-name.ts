import { escapeControls } from 'knossos-js/results';
import { truncate } from './truncate.ts';

/**
 * Returns a short name for a system or workload that was specified by name or by path. For example, `etcd` is
 * unchanged, `./my-protocol.ts` becomes `my-protocol`, and `examples/toykv/system.ts` becomes `toykv`.
 */
export function systemName(system: string): string {
  const parts = system.split('/').filter((part) => part !== '');
  const file = (parts.at(-1) ?? system).replace(/(?<=.)\.\w+$/, '');
  const folder = parts.at(-2);
  const isGeneric = /^(system|workload|index)$/.test(file) && folder !== undefined && !/^\.+$/.test(folder);
  return truncate(escapeControls(isGeneric ? folder : file), 60);
}
