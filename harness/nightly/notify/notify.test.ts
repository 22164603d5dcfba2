import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import type { NightPlan } from '../campaign/night-plan.ts';
import { nightInMarkdown } from '../reports/markdown.ts';
import { hasExpired } from '../../known-problem.ts';
import { campaignOf } from '../campaign/campaign.ts';
import { latestOfEachRun, trendLine, type TrendLine } from '../../report/trend/trend.ts';
import * as samples from '../../report/testing/runs.ts';
import { github } from './github.ts';
import { codeBlock } from './messages.ts';
import { noticesOf } from './notices.ts';
import { withNotifications } from './notify.ts';
import { redacted } from './services.ts';
import { slack } from './slack.ts';
import { githubServer, slackServer, type Issue } from './testing/servers.ts';
import { searchedSeeds } from '../testing/nights.ts';
import { runNight } from '../run-night.ts';

afterEach(() => void vi.unstubAllEnvs());

const base = trendLine(samples.pass().plan, samples.pass().result);
const STALE = 'kv/register/linearizable/stale read';
const addresses = {
  owners: { kv: ['nobody'], 'kv/register': ['ada', 'left', 'acme/storage'], '*': ['ada'] },
  locate: (path: string) => `https://reports.example/${path}`,
};
const nightOf = (n: number): string =>
  `${new Date(Date.UTC(2026, 9, 1 + n)).toISOString().slice(0, 10)}T02-00-00`;

/**
 * Builds one nightly run per letter. `v` shows the violation, `p` passes with the seed that showed it and with many new
 * seeds, and `c` could not run.
 */
function linesOf(letters: string, more: Partial<TrendLine> = {}): TrendLine[] {
  return [...letters].flatMap((letter, n) => {
    const line = { ...base, run: `run-${n}`, night: nightOf(n), commit: `c0ffee${1000 + n}`, seed: 1 };
    if (letter === 'p') return { ...line, ...searchedSeeds(1000 * (n + 1), 1000) };
    if (letter === 'c') return { ...line, verdict: 'could-not-run', sentence: 'etcd is not installed' };
    return { ...line, verdict: 'violation', sentence: 'Client 1 read 3.', signatures: [STALE], ...more };
  });
}

const notices = (letters: string, more?: Partial<TrendLine>) =>
  noticesOf(campaignOf(linesOf(letters, more)), addresses);
const ignore = (): void => {};
/**
 * Extracts the kinds of change from a headline, such as `new` from `1 new`, and joins them with `+`. It recognizes only
 * `could not run` and changes with a count of 1. If it finds neither, it returns the whole headline.
 */
const kindIn = (headline: string): string =>
  headline.match(/(?<=\b1 )(new|fixed|recurring)|could not run/g)?.join('+') ?? headline;
/** Returns the bold opening words of an issue and of each of its comments. */
const historyOf = ({ body, comments }: Issue): string[] =>
  [body, ...comments].map((text) => /\*\*(.*)\.\*\*/.exec(text)?.[1] ?? '');

test('sixty nightly runs: one issue for the signature, and a message for each change', async () => {
  using hub = await githubServer();
  using chat = await slackServer();
  const letters = `${'p'.repeat(10)}vvv${'p'.repeat(20)}vcv${'p'.repeat(24)}`;
  const services = [github(hub.env, ignore), slack(chat.env)];
  const states: string[] = [];
  for (let n = 1; n <= 60; n++) {
    for (const send of services) await send(notices(letters.slice(0, n)));
    // Notify a second time, as happens when a CI job is rerun.
    await services[0]?.(notices(letters.slice(0, n)));
    states.push(hub.issues[0]?.state.charAt(0) ?? '-');
  }
  expect(states.join('')).toBe(`${'-'.repeat(10)}ooo${'c'.repeat(20)}ooo${'c'.repeat(24)}`);
  expect(hub.issues.map((issue) => [issue.title, issue.state, issue.assignees, historyOf(issue)])).toEqual([
    [
      STALE,
      'closed',
      ['ada'],
      ['New violation', 'Seen again', 'Seen again', 'Fixed', 'Reappeared after a fix', 'Seen again', 'Fixed'],
    ],
    ['Tests could not run', 'closed', ['ada'], ['Could not run', 'Fixed']],
  ]);
  for (const part of [
    'Owner: @ada, @left, @acme/storage',
    'Client 1 read 3.',
    'commit c0ffee1009, run run-9',
    '(https://github.example/acme/kv/compare/c0ffee1009...c0ffee1010)',
    '<https://reports.example/run-10/index.html>',
    `${base.test} --seed 1`,
  ])
    expect(hub.issues[0]?.body).toContain(part);
  const evidence = 'It took 1 test to find, and has not appeared in 1,000 tests with new seeds';
  for (const text of [hub.issues[0]?.comments[2], JSON.stringify(chat.messages[1])])
    expect(text).toContain(evidence);
  const headlines = [
    '1 new violation',
    '1 fixed violation',
    '1 recurring violation',
    'tests could not run',
    '1 fixed violation',
  ].map((text) => `Labrys: ${text}`);
  expect(chat.messages.map(({ text }) => text)).toEqual(headlines);
  for (const part of [
    STALE,
    'ada, left',
    'git log c0ffee1009..c0ffee1010',
    '--seed 1',
    'https://reports.example/run-10/',
  ])
    expect(JSON.stringify(chat.messages[0])).toContain(part);
});

test('GitHub: the next nightly run sends what could not be sent, and finds its issue among hundreds', async () => {
  using hub = await githubServer();
  const send = github(hub.env, ignore);
  hub.failures.push([502, 'Bad Gateway']);
  await expect(send(notices('v'))).rejects.toThrow('502');
  hub.failures.push([403, { message: 'secondary rate limit' }, { 'retry-after': '0' }]);
  await send(notices('vv'));
  const [issue] = hub.issues as [Issue];
  for (let number = 2; number <= 200; number++)
    hub.issues.push({ ...issue, number, body: `> ${issue.body}`, comments: [] });
  await send(notices('vvpp'));
  expect([hub.issues.length, issue.state, historyOf(issue)]).toEqual([
    200,
    'closed',
    ['Seen again', 'Fixed'],
  ]);
});

test('GitHub: a late notice updates an issue, unless a later one concerns it too', async () => {
  using hub = await githubServer();
  const send = github(hub.env, ignore);
  const late = (letters: string) => notices(letters).map((notice) => ({ ...notice, isLate: true as const }));
  for (const letters of ['v', 'vp']) await send(notices(letters));
  await send([...late('v'), ...late('vp')]);
  await send(late('vpv'));
  expect(hub.issues.map((issue) => [issue.state, historyOf(issue)])).toEqual([
    ['open', ['New violation', 'Fixed', 'Reappeared after a fix']],
  ]);
});

test('GitHub: what people have done to an issue is respected, unless they closed it too early', async () => {
  using hub = await githubServer();
  const send = github(hub.env, ignore);
  await send(notices('v'));
  const [issue] = hub.issues as [Issue];
  Object.assign(issue, {
    title: 'renamed',
    body: `${issue.body}\nA note.`,
    state: 'closed',
    state_reason: 'completed',
  });
  await send(notices('vv'));
  expect([issue.state, issue.body.endsWith('A note.')]).toEqual(['open', true]);
  await send(notices('vvp'));
  issue.state = 'open';
  await send(notices('vvpp'));
  expect(issue.state).toBe('open');
  Object.assign(issue, { state: 'closed', state_reason: 'not_planned' });
  await send(notices('vvppv'));
  expect([hub.issues.length, issue.state, issue.comments.length]).toEqual([1, 'closed', 2]);
});

test('GitHub: a token that cannot set the label is an error, because each nightly run would open another issue', async () => {
  using hub = await githubServer();
  await expect(github({ ...hub.env, GITHUB_TOKEN: 'reader' }, ignore)(notices('v'))).rejects.toThrow(
    'is not allowed to set the label',
  );
});

test('a known violation is reported when its entry expires, and a test that no shard has run at once', () => {
  const kinds = (until: string, tests: NightPlan['tests'] = []) => {
    const known = [{ signature: 'kv', reason: 'by design', until }];
    const lines = linesOf('vv').map((line): TrendLine => {
      const problem = { reason: 'by design', source: 'configuration' } as const;
      return {
        ...line,
        symptoms: [{ name: STALE, ...(!hasExpired({ until }, line.night) && { known: problem }) }],
      };
    });
    const campaign = campaignOf(lines, {
      format: 'labrys/night@1',
      night: nightOf(1),
      tests,
      known,
    });
    return noticesOf(campaign, addresses).flatMap(({ kind }) => (kind === 'fixed' ? [] : kind));
  };
  expect([
    kinds('2026-10-02'),
    kinds('2026-10-01'),
    kinds('2027-01-01', [{ test: 'other', shard: 2 }]),
  ]).toEqual([[], ['new'], ['could-not-run']]);
});

const EVIL =
  'EVIL @everyone #1 <!channel> <img src=x> [a](https://evil.example) $(touch evil)\r\n```\n@all ````';
const hostile = {
  sentence: EVIL,
  signatures: [EVIL],
  commits: [EVIL],
  difference: EVIL,
  version: EVIL,
  shrunk: { size: EVIL, sentence: EVIL.repeat(100), reproduce: EVIL },
};

/** Removes the fenced code blocks, as CommonMark defines them, from Markdown. */
const outsideCode = (markdown: string): string => markdown.replaceAll(/^(`{3,})\n[^]*?\n {0,3}\1`* *$/gm, '');

test('text from nodes becomes no markup, mention or shell word', async () => {
  using hub = await githubServer();
  using chat = await slackServer();
  await using folder = await mkdtempDisposable(join(tmpdir(), 'labrys-notify-'));
  for (const [name, value] of Object.entries({ ...hub.env, ...chat.env })) vi.stubEnv(name, value);
  const onChange = `cd '${folder.path}' && cat > stdin && eval "echo $LABRYS_HEADLINE" > headline && cp "$LABRYS_NOTICES" notices`;
  const campaign = campaignOf(linesOf('pv', hostile));
  expect(
    await withNotifications({ notify: ['github', 'slack'], onChange }, ignore, async (notify) =>
      Number(await notify?.(campaign)),
    ),
  ).toBe(1);

  const [{ title, body }] = hub.issues as [Issue];
  expect(body).toContain('EVIL @everyone');
  expect(outsideCode(body)).not.toMatch(/EVIL|@/);
  expect(title).not.toMatch(/[@#]\w|\n/);
  const [posted] = chat.messages;
  const texts = (type: string) => posted?.blocks.flatMap(({ text }) => (text.type === type ? text.text : []));
  expect(texts('plain_text')?.join()).toContain('EVIL');
  expect([posted?.text, texts('mrkdwn')].join()).not.toContain('EVIL');

  const read = (name: string) => readFile(join(folder.path, name), 'utf8');
  expect(await read('headline')).toBe('1 new violation\n');
  expect(JSON.parse(await read('notices'))).toContainEqual(
    expect.objectContaining({ kind: 'new', run: 'run-1' }),
  );
  expect(await read('stdin')).toContain(nightInMarkdown(campaign));
  // GitHub looks for mentions after decoding character references, so we decode them too.
  const decoded = outsideCode(await read('stdin')).replaceAll(/&#(\d+);/g, (_, code) =>
    String.fromCodePoint(Number(code)),
  );
  expect(decoded).not.toMatch(/[@#]\w/);
  expect(outsideCode(await read('stdin'))).not.toMatch(/<img|<!|https:\/\/evil/);
});

test('no text ends its code block', async () => {
  const text = fc.string({ unit: fc.constantFrom('`', '```', '\n', ' ', 'x') });
  await fc.assert(
    fc.property(text, (one) => {
      expect(outsideCode(codeBlock(one))).toBe('');
    }),
  );
});

test('Slack accepts the message of a nightly run with a hundred long violations', async () => {
  using chat = await slackServer();
  const lines = Array.from({ length: 100 }, (_, i) =>
    linesOf('v', { ...hostile, run: `r${i}`, test: `t${i}`, signatures: [`s${i}`] }),
  );
  await slack(chat.env)(noticesOf(campaignOf(lines.flat()), addresses));
  expect(chat.messages[0]?.blocks.at(-1)?.text.text).toBe('And 92 more.');
});

test('a service that fails does not prevent the others, and a nightly run that throws is reported', async () => {
  using chat = await slackServer();
  using hub = await githubServer();
  for (const [name, value] of Object.entries({ ...hub.env, ...chat.env, GITHUB_TOKEN: 'wrong' }))
    vi.stubEnv(name, value);
  const options = { notify: ['github', 'slack'] };
  expect(
    await withNotifications(options, ignore, async (notify) =>
      Number(await notify?.(campaignOf(linesOf('v')))),
    ),
  ).toBe(0);
  await expect(
    withNotifications(options, ignore, () => Promise.reject(new Error('no tests'))),
  ).rejects.toThrow('no tests');
  expect(chat.messages.map(({ text }) => kindIn(text))).toEqual(['new', 'could not run']);
  expect(JSON.stringify(chat.messages[1])).toContain('no tests');
});

test('a message that could not be sent is sent by the next nightly run that can, once, and only to that service', async () => {
  using chat = await slackServer();
  await using folder = await mkdtempDisposable(join(tmpdir(), 'labrys-notify-'));
  const file = join(folder.path, 'headlines');
  const onChange = `echo "$LABRYS_HEADLINE" >> '${file}'`;
  const trend: TrendLine[] = [];
  const nights = Map.groupBy(linesOf('vvvpppv'), ({ night }) => night).values();
  const sent: string[] = [];
  for (const [n, lines] of [...nights].entries()) {
    const broken = [0, 1, 3].includes(n) && { SLACK_WEBHOOK_URL: `${chat.url}/gone` };
    for (const [name, value] of Object.entries({ ...chat.env, ...broken })) vi.stubEnv(name, value);
    trend.push(...lines);
    await withNotifications({ notify: ['slack'], onChange }, ignore, async (notify) =>
      Number(await notify?.(campaignOf(latestOfEachRun(trend)), (line) => trend.push(line))),
    );
    sent.push(
      chat.messages
        .splice(0)
        .map(({ text }) => kindIn(text))
        .join(),
    );
  }
  expect(sent).toEqual(['', '', 'new', '', 'fixed', '', 'recurring']);
  expect((await readFile(file, 'utf8')).trim().split('\n').map(kindIn)).toEqual([
    'new',
    'fixed',
    'recurring',
  ]);
});

test.each([
  ['is not seen again', { seed: 2 }, ['New violation']],
  ['is seen again', { verdict: 'violation', signatures: [STALE] }, ['New violation', 'Seen again']],
] as const)(
  'GitHub: an issue that could not be opened is opened later, if its violation %s',
  async (_, next, history) => {
    using hub = await githubServer();
    const trend: TrendLine[] = [];
    const nights = [...linesOf('v'), { ...base, run: 'next', night: nightOf(1), ...next }];
    for (const [n, line] of nights.entries()) {
      for (const [name, value] of Object.entries({ ...hub.env, ...(n === 0 && { GITHUB_TOKEN: 'wrong' }) }))
        vi.stubEnv(name, value);
      trend.push(line);
      await withNotifications({ notify: ['github'] }, ignore, async (notify) =>
        notify?.(campaignOf(latestOfEachRun(trend)), (amended) => trend.push(amended)),
      );
    }
    expect(hub.issues.map(historyOf)).toEqual([history]);
  },
);

test('the tests do not inherit the token, and it is not printed if a server repeats it', async () => {
  using hub = await githubServer();
  for (const [name, value] of Object.entries(hub.env)) vi.stubEnv(name, value);
  hub.failures.push([500, `Bearer ${hub.env.GITHUB_TOKEN}`]);
  const warnings: string[] = [];
  await withNotifications(
    { notify: ['github'], onChange: 'test -n "$GITHUB_TOKEN"' },
    (line) => warnings.push(line),
    async (notify) => {
      expect(process.env['GITHUB_TOKEN']).toBeUndefined();
      return Number(await notify?.(campaignOf(linesOf('v'))));
    },
  );
  expect(warnings.join()).toMatch(/^--notify github failed: it responded with 500 "?Bearer \*\*\*"?$/);
  const urls = { slack: 'https://chat.example/T0/key' };
  expect(redacted('Cannot POST /T0/key to chat.example', urls)).toBe('Cannot POST /*** to chat.example');
});

test.each([
  [{ notify: ['teams'] }, 'no such service'],
  [{ notify: ['slack'] }, /^--notify: the environment variable SLACK_WEBHOOK_URL is not valid$/],
  [{ notify: ['github'] }, 'GITHUB_TOKEN is not set'],
  [{ onChange: 'true', reportUrl: 'reports' }, 'should begin with https://'],
])('%j is rejected before the nightly run begins', async (options, message) => {
  vi.stubEnv('SLACK_WEBHOOK_URL', 'secret');
  vi.stubEnv('GITHUB_TOKEN', '');
  await expect(withNotifications(options, ignore, async () => 0)).rejects.toThrow(message);
});

test('a shard cannot send notifications', async () => {
  const options = { onChange: 'true', shard: { number: 1, of: 2 } };
  await expect(runNight(['raft'], options, { progress: ignore, warn: ignore })).rejects.toThrow(
    'a shard cannot send notifications',
  );
});
