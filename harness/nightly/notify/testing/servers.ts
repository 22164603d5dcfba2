/** Small servers on 127.0.0.1 that implement the documented behavior of GitHub issues and Slack incoming webhooks. */
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

type Answer = readonly [status: number, body: unknown, headers?: Readonly<Record<string, string>>];

async function serve(answer: (request: IncomingMessage, body: string) => Answer) {
  const server = createServer((request, response) => {
    void text(request).then((given) => {
      const [status, body, headers] = answer(request, given);
      response.writeHead(status, headers).end(typeof body === 'string' ? body : JSON.stringify(body));
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}

export interface Issue {
  number: number;
  title: string;
  body: string;
  state: string;
  state_reason: string | null;
  labels: { name: string }[];
  assignees: string[];
  comments: string[];
}

/**
 * Starts a server that emulates the issues of the GitHub repository `acme/kv`, whose only member is `ada`. See
 * https://docs.github.com/rest/issues.
 */
export async function githubServer() {
  const issues: Issue[] = [];
  /**
   * A queue of error responses. While it is not empty, the server returns the next error instead of handling a request.
   */
  const failures: Answer[] = [];
  const server = await serve(({ method, url = '', headers }, given): Answer => {
    if (failures.length > 0) return failures.shift() as Answer;
    if (headers['user-agent'] === undefined)
      return [403, 'Please make sure your request has a User-Agent header'];
    const token = /^Bearer (secret|reader)$/.exec(headers.authorization ?? '')?.[1];
    if (token === undefined) return [401, { message: 'Bad credentials' }];
    const { pathname, searchParams: query } = new URL(url, 'http://host');
    const [, number, part = ''] = /^\/repos\/acme\/kv\/issues(?:\/(\d+)(\/\w+)?)?$/.exec(pathname) ?? [];
    const issue = issues[Number(number) - 1];
    const body = JSON.parse(given || '{}') as Partial<Omit<Issue, 'labels'>> & { labels?: string[] };
    if ((body.title ?? '').length > 256 || (body.body ?? '').length > 65_536)
      return [422, { message: 'Validation Failed' }];
    switch (`${method} ${issue ? `issue${part}` : pathname}`) {
      case 'GET /repos/acme/kv/issues': {
        const size = Math.min(100, Number(query.get('per_page') ?? 30));
        const page = Number(query.get('page') ?? 1);
        const found = issues
          .filter(({ state }) => ['all', state].includes(query.get('state') ?? 'open'))
          .filter(
            ({ labels }) => !query.has('labels') || labels.some(({ name }) => name === query.get('labels')),
          );
        return [200, found.toReversed().slice((page - 1) * size, page * size)];
      }
      case 'POST /repos/acme/kv/issues':
        if (!body.title || body.assignees?.some((name) => name !== 'ada'))
          return [422, { message: 'Validation Failed' }];
        issues.push({
          number: issues.length + 1,
          title: body.title,
          body: body.body ?? '',
          state: 'open',
          state_reason: null,
          // GitHub silently drops the labels if the token does not have push access.
          labels: token === 'reader' ? [] : (body.labels ?? []).map((name) => ({ name })),
          assignees: body.assignees ?? [],
          comments: [],
        });
        return [201, issues.at(-1)];
      case 'PATCH issue':
        if (body.state !== undefined && body.state !== issue?.state)
          body.state_reason ??= body.state === 'open' ? 'reopened' : 'completed';
        return [200, Object.assign(issue as Issue, body)];
      case 'POST issue/comments':
        return body.body
          ? [201, { id: issue?.comments.push(body.body) }]
          : [422, { message: 'Validation Failed' }];
      case 'POST issue/assignees':
        issue?.assignees.push(...(body.assignees ?? []).filter((name) => name === 'ada'));
        return [201, issue];
      default:
        return [404, { message: 'Not Found' }];
    }
  });
  const env = {
    GITHUB_API_URL: server.url,
    GITHUB_SERVER_URL: 'https://github.example',
    GITHUB_REPOSITORY: 'acme/kv',
    GITHUB_TOKEN: 'secret',
  };
  return { ...server, env, issues, failures };
}

interface SlackMessage {
  readonly text: string;
  readonly blocks: readonly {
    readonly type: string;
    readonly text: { readonly type: string; readonly text: string };
  }[];
}

/**
 * Starts a server that emulates a Slack webhook, including Slack's limits on message blocks. See
 * https://api.slack.com/messaging/webhooks.
 */
export async function slackServer() {
  const messages: SlackMessage[] = [];
  const server = await serve(({ method, url, headers }, given): Answer => {
    if (url !== '/services/T0/B0/secret') return [403, 'invalid_token'];
    if (method !== 'POST' || headers['content-type'] !== 'application/json') return [400, 'invalid_payload'];
    const message = JSON.parse(given) as SlackMessage;
    const isValid = message.blocks.every(
      ({ type, text: { type: format, text: content } }) =>
        type === 'section' &&
        ['plain_text', 'mrkdwn'].includes(format) &&
        content !== '' &&
        content.length <= 3000,
    );
    if (!isValid || message.blocks.length > 50) return [400, 'invalid_blocks'];
    messages.push(message);
    return [200, 'ok'];
  });
  return { ...server, env: { SLACK_WEBHOOK_URL: `${server.url}/services/T0/B0/secret` }, messages };
}
