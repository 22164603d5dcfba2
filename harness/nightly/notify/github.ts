import { aligned, codeBlock, reportInMarkdown, TITLES } from './messages.ts';
import type { Notice } from './notices.ts';
import { request, variable, type EnvironmentVariables, type Send } from './services.ts';
import { sha256 } from '../../support/sha256.ts';

/** The fields of a GitHub issue that Labrys uses. See https://docs.github.com/rest/issues/issues. */
interface Issue {
  readonly number: number;
  readonly state: 'open' | 'closed';
  readonly state_reason?: string | null;
  readonly body?: string | null;
  readonly labels: readonly unknown[];
}

const LABEL = 'labrys';
const PER_PAGE = 100;

/**
 * Matches the hidden marker at the start of an issue's body. The marker holds two hashes. The first identifies the
 * issue's violation, and the second identifies the last notice posted to the issue.
 */
const MARKER = /^<!-- labrys (\w+) (\w+) -->/;
const hash = (text: string): string => sha256(text).slice(0, 16);

/**
 * Returns a sender that maintains one GitHub issue for each kind of violation, as identified by its signature. It
 * opens, comments on, closes and reopens these issues. All state is stored in the issues, so sending notices is
 * idempotent, and any update that fails is retried by the next nightly run.
 */
export function github(env: EnvironmentVariables, print: (line: string) => void): Send {
  const token = variable(env, 'GITHUB_TOKEN', /^[!-~]+$/, 'a token with permission to write issues');
  const repository = variable(env, 'GITHUB_REPOSITORY', /^[\w.-]+\/[\w.-]+$/, 'owner/name');
  const server = env['GITHUB_API_URL']
    ? variable(env, 'GITHUB_API_URL', /^https?:\/\/[^@]+$/, 'a URL without a password')
    : 'https://api.github.com';
  const api = `${server}/repos/${repository}/issues`;
  const web = `${env['GITHUB_SERVER_URL'] || 'https://github.com'}/${repository}`;
  const headers = { authorization: `Bearer ${token}`, accept: 'application/vnd.github+json' };
  const call = async <T>(method: string, path: string, body?: object): Promise<T> =>
    JSON.parse(await request(method, `${api}${path}`, body, headers)) as T;

  async function open(notice: Notice, marker: string, issues: Issue[]): Promise<void> {
    const body = `${marker}\n\n${textOf(notice, web, true)}`;
    const { number, labels } = await call<Issue>('POST', '', {
      // Insert a zero-width space after `@` and `#`, so that the title cannot mention a user or refer to an issue.
      // GitHub limits titles to 256 characters.
      title: notice.signature.replaceAll(/[@#]/g, '$&\u200B').slice(0, 250).toWellFormed(),
      body,
      labels: [LABEL],
    });
    issues.push({ number, labels, state: 'open', body });
    print(`GitHub: opened issue ${number}, ${notice.signature}`);
    // If a late notice failed here, it would be sent again, and open another issue every night.
    if (labels.length === 0 && !notice.isLate)
      throw new Error(
        `the token is not allowed to set the label "${LABEL}", which Labrys needs to find issue ${number} again`,
      );
    // Assign the owners in a separate request, which ignores users who cannot be assigned instead of failing. Teams can
    // never be assigned.
    const assignees = notice.owners.filter((owner) => !owner.includes('/'));
    if (assignees.length > 0) await call('POST', `/${number}/assignees`, { assignees });
  }

  async function update({ number, state, body }: Issue, notice: Notice, marker: string): Promise<void> {
    const next = notice.kind === 'fixed' ? 'closed' : 'open';
    await call('POST', `/${number}/comments`, { body: textOf(notice, web, state === 'closed') });
    await call('PATCH', `/${number}`, { state: next, body: body?.replace(MARKER, marker) });
    const done = next === state ? 'commented on' : next === 'open' ? 'reopened' : 'closed';
    print(`GitHub: ${done} issue ${number}, ${notice.signature}`);
  }

  /**
   * Sends one notice. A new issue is added to `issues`, because the next notice may concern it too.
   *
   * @param isOutdated true if a later notice concerns the same violation. An existing issue may then be ahead of this one.
   */
  async function send(notice: Notice, issues: Issue[], isOutdated: boolean): Promise<void> {
    const id = hash(notice.signature);
    const marker = `<!-- labrys ${id} ${hash(`${notice.kind === 'fixed'} ${notice.run}`)} -->`;
    const issue = issues.find(({ body }) => MARKER.exec(body ?? '')?.[1] === id);
    if (issue === undefined) return notice.kind === 'fixed' ? undefined : open(notice, marker, issues);
    if (isOutdated) return;
    // Do not reopen an issue that a person has closed as not planned or as a duplicate.
    const isDismissed = issue.state_reason === 'not_planned' || issue.state_reason === 'duplicate';
    const staysClosed = issue.state === 'closed' && (notice.kind === 'fixed' || isDismissed);
    if (!staysClosed && !issue.body?.startsWith(marker)) await update(issue, notice, marker);
  }

  return async (notices) => {
    const issues: Issue[] = [];
    for (let page = 1; issues.length === (page - 1) * PER_PAGE; page++)
      issues.push(
        ...(await call<Issue[]>('GET', `?labels=${LABEL}&state=all&per_page=${PER_PAGE}&page=${page}`)),
      );
    // A failure to update one issue must not hold up the others.
    let failure: Error | undefined;
    for (const notice of notices) {
      const isOutdated = notice !== notices.findLast(({ signature }) => signature === notice.signature);
      await send(notice, issues, isOutdated).catch((error: Error) => (failure ??= error));
    }
    if (failure !== undefined) throw failure;
  };
}

/**
 * Formats a notice as Markdown. Text from nodes and commits appears only inside code blocks. If `isFull` is true, the
 * result includes the violation's owners and details about when it was introduced.
 */
function textOf(
  { kind, owners, facts, origin, range, reproduce, report }: Notice,
  web: string,
  isFull: boolean,
): string {
  const mentions = isFull ? owners.map((owner) => `@${owner}`) : [];
  return [
    `**${TITLES[kind]}.**${mentions.length > 0 ? ` Owner: ${mentions.join(', ')}` : ''}`,
    codeBlock(aligned([...facts, ...(isFull ? origin : [])])),
    ...(reproduce === undefined ? [] : ['Reproduce:', codeBlock(reproduce)]),
    reportInMarkdown(report),
    ...(range === undefined ? [] : [`[Commits](${web}/compare/${range.replace('..', '...')})`]),
  ].join('\n\n');
}
