import { globSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { BugCatalog, ProductCatalog } from '../../harness/kit/testing/bug-catalog.ts';
import type { System } from '../../harness/system.ts';

const root = join(import.meta.dirname, '../..');
export const pageFile = join(root, 'docs/results/seeded-bugs.md');

/** The bug catalog of a protocol or product. */
export interface FoundCatalog {
  readonly protocol: string;
  /** True for a real product, which cannot run in the simulation. */
  readonly isProduct: boolean;
  readonly catalog: BugCatalog;
}

/**
 * Returns the part of a catalog that `--only` selects, or undefined if it selects nothing. A protocol's name selects
 * its whole catalog, `protocol:bug` selects a single reproduction, and `protocol:correct` selects the trials that the
 * correct protocol must pass.
 */
export function selectFrom(
  found: FoundCatalog,
  only: readonly string[] | undefined,
): FoundCatalog | undefined {
  const { protocol, catalog } = found;
  if (only === undefined || only.includes(protocol)) return found;
  const selected = <T>(reproductions: Readonly<Record<string, T>> = {}): Record<string, T> =>
    Object.fromEntries(
      Object.entries(reproductions).filter(([name]) => only.includes(`${protocol}:${name}`)),
    );
  const clean = only.includes(`${protocol}:correct`) ? catalog.clean : [];
  const subset = { bugs: selected(catalog.bugs), flaws: selected(catalog.flaws), clean };
  const isEmpty = Object.keys({ ...subset.bugs, ...subset.flaws }).length + clean.length === 0;
  return isEmpty ? undefined : { ...found, catalog: subset };
}

/** Finds and loads the bug catalogs of all protocols and products by scanning their directories. */
export async function bugCatalogs(): Promise<readonly FoundCatalog[]> {
  const files = globSync('docker/{products,protocols}/*/seeded-bugs.ts', { cwd: root }).toSorted();
  return Promise.all(
    files.map(async (file) => {
      const folder = join(root, dirname(file));
      const [{ default: catalog }, { default: system }] = (await Promise.all(
        ['seeded-bugs.ts', 'system.ts'].map((name) => import(pathToFileURL(join(folder, name)).href)),
      )) as [{ default: BugCatalog | ProductCatalog }, { default: System }];
      return {
        protocol: basename(folder),
        isProduct: system.simulation === undefined,
        catalog: { bugs: {}, ...catalog },
      };
    }),
  );
}
