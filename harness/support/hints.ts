/**
 * Commands and paths for messages, as they are valid in the user's project. pnpm, for one, creates projects in which npm refuses
 * to run.
 */
import { quoted } from './shell-words.ts';

/** How commands begin in the files of runs, whatever the package manager. The files are read on other machines, too. */
const RECORDED = 'npx labrys';

const MANAGERS = {
  npm: { run: RECORDED, install: 'npm install --save-dev' },
  pnpm: { run: 'pnpm labrys', install: 'pnpm add -D' },
  yarn: { run: 'yarn labrys', install: 'yarn add -D' },
  bun: { run: 'bunx labrys', install: 'bun add -D' },
} as const;

/** The package manager that started this process, or npm. */
function manager(): (typeof MANAGERS)[keyof typeof MANAGERS] {
  const [, name = 'npm'] = /^(pnpm|yarn|bun)\//.exec(process.env['npm_config_user_agent'] ?? '') ?? [];
  return MANAGERS[name as keyof typeof MANAGERS];
}

/** `command('list', 'faults')` → `pnpm labrys list faults`. Each word is quoted for the shell, if necessary. */
export const command = (...words: readonly string[]): string =>
  [manager().run, ...words.map(quoted)].join(' ');

/** A command from the files of a run, such as `reproduce`, for this project. Its arguments are not changed. */
export const localCommand = (recorded: string): string =>
  recorded.startsWith(`${RECORDED} `) ? manager().run + recorded.slice(RECORDED.length) : recorded;

/** `installCommand('pg@8')` → `npm install --save-dev pg@8` */
export const installCommand = (...packages: readonly string[]): string =>
  [manager().install, ...packages.map(quoted)].join(' ');

/** `docs('how-to/ssh.md')` → the path of this page, in a clone or in a project that has installed the package. */
export const docs = (page: string): string =>
  `${import.meta.url.endsWith('.ts') ? '' : 'node_modules/labrys/'}docs/${page}`;

/** The end of a hint that offers the runtime `local`, which exists only on Linux. */
export const orLocal = (): string => (process.platform === 'linux' ? ', or use --runtime local' : '');
