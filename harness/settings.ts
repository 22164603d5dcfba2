import type { RuntimeName } from './runtime.ts';

/** The settings of one run that affect the system: `--option name=value`, `--bug`, `--forms` and `--runtime`. */
export interface Settings {
  readonly options: Readonly<Record<string, string>>;
  readonly bug: string | undefined;
  readonly runtime: RuntimeName;
  /** The forms of operations that the test has enabled, if any. See {@link System.forms}. */
  readonly forms?: readonly string[];
  /**
   * The account with which a built-in client logs in (see {@link IncludedClient.account}). It is never recorded with
   * the run.
   */
  readonly account?: Account;
}

/** The credentials with which clients log in. */
export interface Account {
  readonly user?: string;
  readonly password?: string;
  readonly database?: string;
}

/** Returns true if nodes run in containers on this runtime, in which case a recipe needs an `image`. */
export const usesImages = (runtime: RuntimeName): boolean => runtime === 'docker' || runtime === 'kubernetes';
