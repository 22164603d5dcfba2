/**
 * Importing this module halves the time that a thread needs to load Labrys from its sources. For each of the thousands of
 * imports among them, Node would otherwise follow symbolic links and look for a package.json. The module has no effect
 * in the published package.
 *
 * Node resolves all static imports before it evaluates any module, so only later calls of `import()` benefit.
 */
import { registerHooks } from 'node:module';

if (import.meta.url.endsWith('.ts')) {
  const root = new URL('../..', import.meta.url).href;
  const folders = ['checkers/src', 'harness', 'workloads', 'nemesis'].map((name) => `${root}${name}/`);
  const isOwn = (url = ''): boolean => folders.some((folder) => url.startsWith(folder));
  registerHooks({
    resolve: (specifier, context, next) =>
      /^\.\.?\/.*\.ts$/.test(specifier) && isOwn(context.parentURL)
        ? { url: new URL(specifier, context.parentURL).href, format: 'module-typescript', shortCircuit: true }
        : next(specifier, context),
  });
}
