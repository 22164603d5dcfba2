/**
 * Tests the issue tracker of Gitea, an application that knows nothing of Labrys.
 *
 *     micromamba create -y -p /opt/gitea -c conda-forge gitea
 *     GITEA=/opt/gitea npx labrys test examples/gitea/system.ts --nemesis swarm
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { defineComposeSystem } from 'labrys';
import { application, type ActionContext } from 'labrys/application';

interface Issue {
  readonly number: number;
  readonly title: string;
  readonly state: string;
  readonly comments: number;
}

const REPOSITORY = 'repos/ada/tracker';
/** The access token and the IDs of the labels, which `setup` creates for all clients. */
let token = '';
let labels: number[] = [];

async function api<T>(
  { fetch, node }: Pick<ActionContext, 'fetch' | 'node'>,
  request: string,
  body?: object,
): Promise<T> {
  const [method, path] = request.split(' ');
  const headers = { authorization: `token ${token}`, 'content-type': 'application/json' };
  const response = await fetch(`http://${node}/api/v1/${path}`, {
    method,
    headers,
    body: JSON.stringify(body),
  });
  return (await response.json()) as T;
}

const count = async ({ exec }: ActionContext, query: string): Promise<number> =>
  Number(await exec('db', ['psql', '-Atc', `SELECT count(*) FROM ${query}`]));

const tracker = application({
  async setup({ exec, fetch, random }) {
    const user =
      '--username ada --password not-a-secret --email ada@example.com --must-change-password=false';
    // The user and the repository already exist if `labrys try` has run before.
    await exec('one', `gitea admin user create ${user}`.split(' ')).catch(() => {});
    const options = `--username ada --raw --token-name t${random.below(1e9)}`;
    token = await exec('one', `gitea admin user generate-access-token ${options}`.split(' '));
    const first = { fetch, node: 'one' };
    await api(first, 'POST user/repos', { name: 'tracker' }).catch(() => {});
    labels = [];
    for (const name of ['bug', 'urgent'])
      labels.push(
        (await api<{ id: number }>(first, `POST ${REPOSITORY}/labels`, { name, color: '#ff0000' })).id,
      );
  },
  actions: {
    open: async (context) =>
      (await api<Issue>(context, `POST ${REPOSITORY}/issues`, { title: context.key, labels })).number,
    async comment(context) {
      await api(context, `POST ${REPOSITORY}/issues/${context.earlier['open']}/comments`, {
        body: 'Me too.',
      });
    },
    async close(context) {
      await api(context, `PATCH ${REPOSITORY}/issues/${context.earlier['open']}`, { state: 'closed' });
    },
  },
  after: { comment: 'open', close: 'open' },
  invariants: {
    // Gitea 1.25.5 violates this if a query fails at the wrong moment. It then responds with an empty issue.
    'an issue keeps its number and what was done to it': {
      forEachKey: true,
      async always(context) {
        const { earlier, key } = context;
        if (!('open' in earlier)) return;
        const issue = await api<Issue>(context, `GET ${REPOSITORY}/issues/${earlier['open']}`);
        assert.equal(issue.title, key);
        if ('close' in earlier) assert.equal(issue.state, 'closed');
        if ('comment' in earlier) assert.equal(issue.comments, 1);
      },
    },
    'an issue is stored with both of its labels or not at all': {
      within: '5s',
      eventually: async (context) =>
        (await count(
          context,
          'issue WHERE 2 <> (SELECT count(*) FROM issue_label WHERE issue_id = issue.id)',
        )) === 0,
    },
    // This is a single query, because a request that its client has given up on may still be running.
    'the repository counts its issues correctly': {
      within: '5s',
      async eventually(context) {
        const actual = '(SELECT count(*), count(*) FILTER (WHERE is_closed) FROM issue)';
        assert.equal(
          await count(context, `repository WHERE (num_issues, num_closed_issues) <> ${actual}`),
          0,
        );
      },
    },
    // Gitea 1.25.5 violates this while its database is down.
    'a valid token is not rejected': {
      async always({ fetch, node }) {
        const { status } = await fetch(`http://${node}/api/v1/user`, {
          headers: { authorization: `token ${token}` },
          accept: [401],
        });
        assert.equal(status, 200);
      },
    },
  },
});

export default defineComposeSystem({
  name: 'gitea',
  rate: 5,
  // The invariant about the token judges these responses, so they need not be reported for each of the other requests.
  expectedErrors: [/returned 401/],
  compose: { file: join(import.meta.dirname, 'compose.yml'), clients: ['one', 'two'] },
  clients: [tracker],
});
