/** Bundles the explorer's sources in `page/` into one script for browsers. Prints a {@link Bundle} as JSON. */
import { join } from 'node:path';
import { rolldown } from 'rolldown';

export interface Bundle {
  readonly script: string;
  /** The paths of all files that it depends on. */
  readonly sources: readonly string[];
}

const build = await rolldown({
  input: join(import.meta.dirname, 'page/main.ts'),
  platform: 'browser',
  resolve: { conditionNames: ['@labrys/source', 'import', 'default'] },
  transform: { target: 'es2022' },
});
const { output } = await build.generate({ format: 'iife', minify: true });
const bundle: Bundle = {
  script: output[0].code,
  sources: [import.meta.filename, ...(await build.watchFiles)],
};
console.log(JSON.stringify(bundle));
