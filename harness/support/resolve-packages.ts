import { existsSync, readFileSync } from 'node:fs';
import { registerHooks, type ResolveHookSync } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

let hooked = false;

/**
 * For imports in a user's own files anywhere: make `labrys` and `knossos-js` resolve to this installation, and read ES
 * modules as such, even if the nearest package.json says `"type": "commonjs"`, as `npm init` writes it. With the settings of
 * `tsc --init`, TypeScript requires `./server.js` for the file `server.ts`, so this works, too.
 */
export function resolveOwnPackages(): void {
  if (hooked) return;
  hooked = true;
  const conditions = import.meta.url.endsWith('.ts') ? ['@labrys/source'] : [];
  registerHooks({
    resolve: (specifier, context, next) =>
      /^(labrys|knossos-js)(\/|$)/.test(specifier)
        ? next(specifier, {
            ...context,
            parentURL: import.meta.url,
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

/** The clients of databases are installed in the project. With npx and pnpm, Labrys itself is elsewhere. */
const resolveClient: ResolveHookSync = (specifier, context, next) => {
  try {
    return next(specifier, context);
  } catch (error) {
    if (/^[./]|:/.test(specifier) || !context.parentURL?.startsWith(ownFolder)) throw error;
    return next(specifier, { ...context, parentURL: pathToFileURL(join(process.cwd(), 'x')).href });
  }
};

/** `./server.ts` for `./server.js`, if a TypeScript file imports it and only the former exists. */
export function sourceOf(specifier: string, importer: string | undefined): string {
  if (!/^\.\.?\/.*\.m?js$/.test(specifier) || !/^file:.*\.m?ts$/.test(importer ?? '')) return specifier;
  const source = specifier.replace(/js$/, 'ts');
  const exists = (path: string): boolean => existsSync(new URL(path, importer));
  return !exists(specifier) && exists(source) ? source : specifier;
}

/** Node would report a syntax error at the first `import` or `export`. */
const isMistakenModule = (url: string, format: string | null | undefined): boolean =>
  format?.startsWith('commonjs') === true &&
  url.startsWith('file:') &&
  !url.includes('/node_modules/') &&
  /^(import|export)\b(?! type\b)/m.test(readFileSync(new URL(url), 'utf8'));

/** `commonjs-typescript` → `module-typescript` */
const moduleFormat = (format: string | null | undefined): string =>
  (format ?? '').replace('commonjs', 'module');
