import { ILLEGAL, linearizable, type Model } from 'knossos-js';
import type { Workload } from 'labrys';

export type FileOps = {
  write: { in: readonly [path: string, contents: number]; out: void };
  rename: { in: readonly [from: string, to: string]; out: boolean };
  read: { in: string; out: number | null };
};

const model: Model<FileOps, ReadonlyMap<string, number>> = {
  name: 'files',
  initial: new Map(),
  step(files, op) {
    if (op.f === 'write') return new Map(files).set(...op.input);
    if (op.f === 'read')
      return op.outcome !== 'ok' || op.output === (files.get(op.input) ?? null) ? files : ILLEGAL;
    const [from, to] = op.input;
    const contents = files.get(from);
    if (op.outcome === 'ok' && op.output !== (contents !== undefined)) return ILLEGAL;
    return contents === undefined
      ? files
      : new Map([...files].filter(([path]) => path !== from)).set(to, contents);
  },
};

const workload: Workload<FileOps, object> = {
  name: 'files',
  about: 'writes, renames and reads files',
  defaults: {},
  reads: ['read'],
  *main(_, random) {
    for (;;) {
      const key = `disk${random.below(4)}`;
      const path = (): string => `/${'abcde'[random.below(5)]}`;
      const draw = random.fraction();
      if (draw < 0.3) yield { f: 'write', key, value: [path(), random.below(1000)] };
      else
        yield draw < 0.5 ? { f: 'rename', key, value: [path(), path()] } : { f: 'read', key, value: path() };
    }
  },
  checkers: () => [linearizable(model)],
  sometimes: () => ({}),
};

export default workload;
