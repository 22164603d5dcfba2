import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { escapeControls } from 'knossos-js/results';
import { LabrysError, UsageError } from '../../errors.ts';
import { timeInName } from '../../plan/run-id.ts';
import { registerRun } from '../../provision/run-registry.ts';
import { formatName } from '../../report/format.ts';
import { nightInMarkdown } from '../reports/markdown.ts';
import type { Campaign } from '../campaign/campaign.ts';
import type { TrendLine } from '../../report/trend/trend.ts';
import { displayPath } from '../../support/source-location.ts';
import { readConfig } from '../../plan/load-config.ts';
import { asOneLine } from '../schedule/run-guarded.ts';
import { github } from './github.ts';
import { codeBlock, headlineOf, isUrl, messagesOf, reportInMarkdown, TITLES } from './messages.ts';
import { aboutTests, noticesOf, unsentOf, type Addresses, type Notice } from './notices.ts';
import { redacted, SECRETS, type EnvironmentVariables, type Send } from './services.ts';
import { slack } from './slack.ts';
import { addSecrets } from '../../support/secrets.ts';

export interface NotifyOptions {
  /** The names of the services to notify, such as `github` and `slack`. */
  readonly notify?: readonly string[];
  /** A shell command to run whenever there is a change to notify people about. */
  readonly onChange?: string;
  /** The URL at which the results directory is published. */
  readonly reportUrl?: string;
  /** The results directory. The default is `results`. */
  readonly results?: string;
  /** The path of the configuration file. */
  readonly config?: string;
}

/**
 * Sends the notifications for a nightly run, along with any that earlier nightly runs failed to send. If sending fails,
 * it prints the reason and resolves to false. Each run's summary lists its unsent notifications in
 * {@link TrendLine.unsent}. Whenever that list changes, `amend` is called with the updated summary.
 */
export type Notify = (campaign: Campaign, amend?: (line: TrendLine) => void) => Promise<boolean>;

const SERVICES = new Map<string, (env: EnvironmentVariables, print: (line: string) => void) => Send>([
  ['github', github],
  ['slack', slack],
]);

/**
 * Performs a nightly run or a merge, and sends the notifications specified in its options. Throws a {@link UsageError}
 * before starting if those options are invalid or a token is missing. If `night` throws, a notification reports that
 * the tests could not run.
 */
export async function withNotifications<Result>(
  options: NotifyOptions,
  warn: (line: string) => void,
  night: (notify?: Notify) => Promise<Result>,
): Promise<Result> {
  const { notify, onChange } = options;
  if (notify === undefined && onChange === undefined) return night();
  const print = (line: string): void => warn(escapeControls(line));
  const names = [...new Set(notify)];
  const services = names.map((name): readonly [string, Send] => {
    const service = SERVICES.get(name);
    if (service === undefined)
      throw new UsageError(`--notify ${name}: there is no such service`, {
        hint: `Available: ${[...SERVICES.keys()].join(', ')}. To run your own command, use --on-change.`,
      });
    return [`--notify ${name}`, service(process.env, print)];
  });
  const secrets = Object.fromEntries(
    names.map((name) => SECRETS[name] as string).map((name) => [name, process.env[name]]),
  );
  /** Sends notices to all services, and resolves to the names of the services that failed. */
  const send = async (
    noticesFor: (name: string) => readonly Notice[],
    summary: string,
  ): Promise<string[]> => {
    Object.assign(process.env, secrets);
    const own = onChange === undefined ? [] : [['--on-change', command(onChange, summary)] as const];
    const failed: string[] = [];
    for (const [name, service] of [...services, ...own])
      await service(noticesFor(name)).catch(({ message, cause }: Error) => {
        const problem = redacted(`${message}${cause instanceof Error ? `: ${cause.message}` : ''}`, secrets);
        print(`${name} failed: ${formatName(problem, 400)}`);
        failed.push(name);
      });
    return failed;
  };
  let addresses: Addresses = { owners: {}, locate: locator(options) };
  const tell: Notify = async (campaign, amend) => {
    const [notices, earlier] = [noticesOf(campaign, addresses), unsentOf(campaign, addresses)];
    const owed = (name: string): Notice[] =>
      earlier.flatMap(([line, ofLine]) => (line.unsent?.includes(name) ? ofLine : []));
    const unsent = await send((name) => [...owed(name), ...notices], nightInMarkdown(campaign));
    // Record which services to retry. Notices about tests that could not run are not retried, because they are sent
    // every night.
    const changed = new Set(notices.flatMap(({ isChange, run }) => (isChange ? run : [])));
    for (const [line] of earlier)
      amend?.({ ...line, unsent: unsent.filter((name) => line.unsent?.includes(name)) });
    for (const { line } of campaign.states)
      if (unsent.length > 0 && changed.has(line.run)) amend?.({ ...line, unsent });
    return unsent.length === 0;
  };
  // Keep the tests from inheriting the secrets, because no client or script needs them.
  addSecrets(Object.values(secrets));
  for (const name of Object.keys(secrets)) delete process.env[name];
  try {
    addresses = { ...addresses, owners: (await readConfig(options.config)).owners ?? {} };
    return await night(tell);
  } catch (error) {
    const problem = asOneLine(
      (error as Error).message,
      error instanceof LabrysError ? error.hint : undefined,
    );
    const now = timeInName(new Date());
    await send(() => [aboutTests('could-not-run', [problem], now, addresses)], '');
    throw error;
  }
}

/**
 * Returns a function that maps a result file to its location. Depending on the setup, that is a URL under
 * `--report-url`, a URL on the CI server, or a local path.
 */
function locator({ reportUrl, results = 'results' }: NotifyOptions): Addresses['locate'] {
  const { GITHUB_SERVER_URL, GITHUB_REPOSITORY, GITHUB_RUN_ID, CI_JOB_URL } = process.env;
  if (reportUrl !== undefined && !isUrl(reportUrl))
    throw new UsageError(`--report-url ${reportUrl}: should begin with https:// or http://`);
  return (path) => {
    const file = displayPath(join(results, path));
    if (reportUrl !== undefined) return `${reportUrl.replace(/\/$/, '')}/${path}`;
    // Link to the list of artifacts, because GitHub has no URL for a single file in an artifact.
    if (GITHUB_RUN_ID)
      return `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}/actions/runs/${GITHUB_RUN_ID}#artifacts`;
    return CI_JOB_URL ? `${CI_JOB_URL}/artifacts/file/${file}` : file;
  };
}

/**
 * Returns a sender that runs the user's command after a change. Text from nodes is passed to the command only as data,
 * on stdin and in a file.
 */
function command(line: string, summary: string): Send {
  return async (notices) => {
    const messages = messagesOf(notices);
    if (messages.length === 0) return;
    await using scratch = await registerRun({ run: 'labrys-nightly', folders: [] });
    const file = join(scratch.folder, 'notices.json');
    writeFileSync(file, JSON.stringify(notices));
    const changes = messages.flatMap(({ kind, text, report }) => [
      `### ${TITLES[kind]}`,
      codeBlock(text),
      reportInMarkdown(report),
    ]);
    const { exitCode, signal } = await execa(line, {
      shell: true,
      input: `${[...changes, summary].join('\n\n')}\n`,
      stdout: 2,
      stderr: 2,
      env: { LABRYS_HEADLINE: headlineOf(messages), LABRYS_NOTICES: file },
      reject: false,
    });
    if (exitCode !== 0) throw new Error(`it terminated with ${signal ?? `exit code ${exitCode}`}`);
  };
}
