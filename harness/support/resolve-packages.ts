import { existsSync, readFileSync } from 'node:fs';
import { registerHooks, type ResolveHookSync } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

let hooked = false;

/**
 * Installs module hooks that let a user's files work wherever they are:
 *
 * - `labrys` and `knossos-js` resolve to this installation.
 * - ES modules are loaded as such even if the nearest package.json says `"type": "commonjs"`, as the one from
 *   `npm init` does.
 * - An import of `./server.js` finds `server.ts`, because TypeScript requires that spelling with the settings from
 *   `tsc --init`.
 *
 * @param checkersUrl the URL of a file in `knossos-js`, for a thread that cannot find that package by itself.
 */
export function resolveOwnPackages(checkersUrl = import.meta.url): void {
  if (hooked) return;
  hooked = true;
  const conditions = import.meta.url.endsWith('.ts') ? ['@labrys/source'] : [];
  registerHooks({
    resolve: (specifier, context, next) =>
      /^(labrys|knossos-js)(\/|$)/.test(specifier)
        ? next(specifier, {
            ...context,
            parentURL: specifier.startsWith('labrys') ? import.meta.url : checkersUrl,
            conditions: [...context.conditions, ...conditions],
          })
        : resolveClient(sourceOf(specifier, context.parentURL), context, next),
    load: (url, context, next) =>
      next(
        url,
        isMistakenModule(url, context.format)
          ? { ...context, format: moduleFormat(context.format) }
          : context,
      ),
  });
}

const ownFolder = new URL('../..', import.meta.url).href;

/**
 * Falls back to the user's project when Labrys imports a package. Database clients are installed in the project, but
 * npx and pnpm install Labrys itself elsewhere.
 */
const resolveClient: ResolveHookSync = (specifier, context, next) => {
  try {
    return next(specifier, context);
  } catch (error) {
    if (/^[./]|:/.test(specifier) || !context.parentURL?.startsWith(ownFolder)) throw error;
    return next(specifier, { ...context, parentURL: pathToFileURL(join(process.cwd(), 'x')).href });
  }
};

/**
 * Maps a specifier such as `./server.js` to `./server.ts`, if the importer is a TypeScript file and only the `.ts` file
 * exists.
 */
export function sourceOf(specifier: string, importer: string | undefined): string {
  if (!/^\.\.?\/.*\.m?js$/.test(specifier) || !/^file:.*\.m?ts$/.test(importer ?? '')) return specifier;
  const source = specifier.replace(/js$/, 'ts');
  const exists = (path: string): boolean => existsSync(new URL(path, importer));
  return !exists(specifier) && exists(source) ? source : specifier;
}

/**
 * Returns whether Node is about to load an ES module as CommonJS, which would cause a syntax error at its first
 * `import` or `export`.
 */
const isMistakenModule = (url: string, format: string | null | undefined): boolean =>
  format?.startsWith('commonjs') === true &&
  url.startsWith('file:') &&
  !url.includes('/node_modules/') &&
  /^(import|export)\b(?! type\b)/m.test(readFileSync(new URL(url), 'utf8'));

/** Returns the ES module counterpart of a CommonJS format, such as `module-typescript` for `commonjs-typescript`. */
const moduleFormat = (format: string | null | undefined): string =>
  (format ?? '').replace('commonjs', 'module');
