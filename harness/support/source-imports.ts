/**
 * Importing this module halves the time that a thread needs to load Labrys from its sources, and also shortens it for the
 * published package. For each of the thousands of imports among Labrys' own files, Node would otherwise follow symbolic
 * links and look for a package.json.
 *
 * Node resolves all static imports before it evaluates any module, so only later calls of `import()` benefit.
 */
import { registerHooks } from 'node:module';

const isSource = import.meta.url.endsWith('.ts');
const root = new URL('../..', import.meta.url).href;
const folders = isSource
  ? ['checkers/src', 'harness', 'workloads', 'nemesis'].map((name) => `${root}${name}/`)
  : [root];
const [relative, format] = isSource
  ? [/^\.\.?\/.*\.ts$/, 'module-typescript']
  : [/^\.\.?\/.*\.js$/, 'module'];
const isOwn = (url = ''): boolean => folders.some((folder) => url.startsWith(folder));
registerHooks({
  resolve: (specifier, context, next) =>
    relative.test(specifier) && isOwn(context.parentURL)
      ? { url: new URL(specifier, context.parentURL).href, format, shortCircuit: true }
      : next(specifier, context),
});
