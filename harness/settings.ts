import type { RuntimeName } from './runtime.ts';

/** The settings of one run that affect the system: `--option name=value`, `--bug` and `--runtime`. */
export interface Settings {
  readonly options: Readonly<Record<string, string>>;
  readonly bug: string | undefined;
  readonly runtime: RuntimeName;
  /** For an included client, see {@link IncludedClient.account}. It is not recorded. */
  readonly account?: Account;
}

/** How clients log in. */
export interface Account {
  readonly user?: string;
  readonly password?: string;
  readonly database?: string;
}

/** Whether nodes run in containers on this runtime. Then a recipe needs an `image`. */
export const usesImages = (runtime: RuntimeName): boolean => runtime === 'docker' || runtime === 'kubernetes';
