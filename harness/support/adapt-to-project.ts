/** Where the documentation is, seen from a project in which Labrys is installed. */
const DOCS = import.meta.url.endsWith('.ts') ? 'docs/' : 'node_modules/labrys/docs/';

/**
 * Make commands and paths in a text valid for this project: its users may have another package manager, and pnpm creates
 * projects in which npm refuses to run. Files of runs always contain `npx labrys`.
 */
export function adaptToProject(
  text: string,
  { agent = process.env['npm_config_user_agent'] ?? '', docs = DOCS } = {},
): string {
  const located = text.replaceAll(/(?<![\w/])docs\/(?=how-to\/)/g, docs);
  const [, manager] = /^(pnpm|yarn|bun)\//.exec(agent) ?? [];
  if (manager === undefined) return located;
  return located
    .replaceAll('npx labrys', `${manager === 'bun' ? 'bunx' : manager} labrys`)
    .replaceAll('npm install --save-dev', `${manager} add -D`);
}
