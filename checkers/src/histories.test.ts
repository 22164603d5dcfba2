import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { Checker, Verdict } from './checker.ts';
import { casRegister, kv, linearizable, multiRegisterFrom, readHistory, setFull, verify } from './index.ts';
import { unlimited } from './linearizable/testing/reference-comparison.ts';

/**
 * A directory of histories with known verdicts, which were recorded by public projects and are not part of this
 * repository. The environment variable LABRYS_HISTORIES gives its path. The directory's MANIFEST.json lists each file
 * with its verdict.
 */
const folder = process.env['LABRYS_HISTORIES'];
const manifest = folder === undefined ? '' : join(folder, 'MANIFEST.json');

interface Entry {
  readonly set: string;
  readonly file: string;
  readonly model: string;
  readonly expected: Readonly<Record<string, boolean>>;
}

if (!existsSync(manifest)) {
  test.skip('recorded histories (skipped: LABRYS_HISTORIES names no directory with a MANIFEST.json)', () => {});
} else {
  const { entries } = JSON.parse(readFileSync(manifest, 'utf8')) as { readonly entries: readonly Entry[] };
  const objects = entries.flatMap((entry) => {
    const found = checker(entry);
    return found ? [{ ...entry, ...found }] : [];
  });

  describe.each([...Map.groupBy(objects, ({ set }) => set)])('%s', (_, of) => {
    // We skip the one file that is an HTML visualization rather than a history.
    test.each(of.filter(({ file }) => !file.endsWith('.html')))(
      '$file',
      ({ file, expected, judge, model }) => {
        const { history } = readHistory(readFileSync(join(folder as string, file)), { file });
        const verdict = judge.check(history, unlimited()) as Verdict;
        expect(verdict.valid).toBe(Object.values(expected)[0]);
        if (verdict.checker === 'linearizable') expect(verify(verdict, history, model)).toBeUndefined();
      },
    );
  });
}

function checker({
  set,
  file,
  model,
}: Entry): { readonly judge: Checker; readonly model: never } | undefined {
  const ownModel =
    set === 'porcupine-kv'
      ? kv
      : model.startsWith('multi-register')
        ? multiRegisterFrom({ x: 0, y: 0 })
        : casRegister;
  // The casts are needed because the models have different operation types. The test itself verifies that the file
  // matches its model.
  if (['porcupine-etcd', 'porcupine-kv', 'knossos'].includes(set))
    return { judge: linearizable(ownModel as never), model: ownModel as never };
  if (model === 'set' && file.endsWith('.edn')) return { judge: setFull(), model: undefined as never };
  return undefined;
}
