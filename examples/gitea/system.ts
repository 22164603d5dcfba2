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
  readonly labels: readonly unknown[];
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

async function allIssues(context: ActionContext): Promise<readonly Issue[]> {
  const query = `SELECT coalesce(json_agg(i), '[]') FROM (
    SELECT index AS number, name AS title, CASE WHEN is_closed THEN 'closed' ELSE 'open' END AS state,
      num_comments AS comments, ARRAY(SELECT label_id FROM issue_label WHERE issue_id = issue.id) AS labels
    FROM issue) AS i`;
  return JSON.parse(await context.exec('db', ['psql', '-Atc', query])) as Issue[];
}

const tracker = application({
  async setup({ exec, fetch }) {
    const user =
      '--username ada --password not-a-secret --email ada@example.com --must-change-password=false';
    await exec('one', `gitea admin user create ${user}`.split(' '));
    token = await exec('one', 'gitea admin user generate-access-token --username ada --raw'.split(' '));
    const first = { fetch, node: 'one' };
    await api(first, 'POST user/repos', { name: 'tracker' });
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
    'an issue is stored with all of its labels or not at all': {
      within: '5s',
      async eventually(context) {
        const partial = (await allIssues(context)).filter((issue) => issue.labels.length !== labels.length);
        assert.deepEqual(partial, []);
      },
    },
    'the repository counts its open issues correctly': {
      within: '5s',
      async eventually(context) {
        const open = (await allIssues(context)).filter(({ state }) => state === 'open');
        const repository = await api<{ open_issues_count: number }>(context, `GET ${REPOSITORY}`);
        assert.equal(repository.open_issues_count, open.length);
      },
    },
  },
});

export default defineComposeSystem({
  name: 'gitea',
  rate: 5,
  compose: { file: join(import.meta.dirname, 'compose.yml'), clients: ['one', 'two'] },
  clients: [tracker],
});
