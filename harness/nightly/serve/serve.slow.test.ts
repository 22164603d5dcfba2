import { cp, mkdir, mkdtempDisposable, readFile, symlink, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { policyIn } from '../../report/markup/document.ts';
import { textOf } from '../../report/testing/parse.ts';
import { sampleRuns, writeRun, type SampleName } from '../../report/testing/runs.ts';
import { renderRun } from '../../report/report.ts';
import { serveResults } from './server.ts';

/** Starts a server for a results directory that contains the given sample runs. */
async function served(...names: readonly SampleName[]) {
  const results = await mkdtempDisposable(join(tmpdir(), 'labrys-serve-'));
  for (const name of names) {
    await using run = await writeRun(sampleRuns[name]());
    await renderRun(run.path);
    await cp(run.path, join(results.path, name), { recursive: true });
  }
  const server = await serveResults(results.path, 0);
  return {
    path: results.path,
    get: (path: string, options: RequestInit = {}) => fetch(new URL(path, server.url), options),
    url: server.url,
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]();
      await results[Symbol.asyncDispose]();
    },
  };
}

/** Sends a request with an arbitrary path and host, which `fetch` does not allow. Resolves with the status code. */
function raw(
  url: string,
  path: string,
  headers: Record<string, string> = {},
  method = 'GET',
): Promise<number> {
  return new Promise((resolve, reject) => {
    const { hostname, port } = new URL(url);
    request({ hostname, port, path, headers, method }, (response) => {
      response.resume();
      resolve(response.statusCode ?? 0);
    })
      .on('error', reject)
      .end();
  });
}

test('the results page, reports and files are served', async () => {
  await using server = await served('staleRead', 'pass');
  expect(textOf(await (await server.get('/')).text())).toContain('1 new violation');
  const report = await server.get('/staleRead/');
  expect(report.headers.get('content-type')).toMatch('text/html');
  expect(textOf(await report.text())).toContain('Client 5 read x246');
  const history = await server.get('/staleRead/history.jsonl');
  expect(history.headers.get('content-type')).toMatch('text/plain');
  expect(await history.text()).toMatch(/^\{"index":0,/);
});

test('the page of a run in progress shows what is recorded and reloads itself', async () => {
  await using server = await served();
  const { plan, events } = sampleRuns.pass();
  const folder = join(server.path, 'now');
  await mkdir(folder);
  await writeFile(join(folder, 'plan.json'), JSON.stringify(plan));
  const lines = events.slice(0, 4000).map((event) => JSON.stringify(event));
  await writeFile(join(folder, 'history.jsonl'), `${lines.join('\n')}\n{"index":40`);
  const page = await (await server.get('/now/index.html')).text();
  expect(page).toContain('<meta name="follow" content="2" />');
  expect(textOf(page)).toMatch(/toykv · register: running for [\d.]+ s/);
  expect(textOf(page)).toContain('There is no verdict yet');
  const all = await (await server.get('/')).text();
  expect(all).toContain('href="./now/index.html"');
});

test('every response has a content security policy that allows only scripts of this version', async () => {
  await using server = await served('pass', 'staleRead');
  const report = join(server.path, 'pass', 'index.html');
  const original = await readFile(report, 'utf8');
  const policyOf = async (path: string) =>
    (await server.get(path)).headers.get('content-security-policy') ?? '';
  const policy = await policyOf('/pass/index.html');
  expect(policy).toMatch(
    /^default-src 'none'; style-src 'sha256-.*script-src 'sha256-.*frame-ancestors 'none'$/,
  );
  expect(policy).toContain(policyIn(original));
  expect(await policyOf('/')).toMatch(/^default-src 'none'; style-src 'sha256-/);
  for (const path of ['/pass/history.jsonl', '/no-such-run/'])
    expect(await policyOf(path)).toBe("default-src 'none'; frame-ancestors 'none'");
  // An injected script has a different hash, so the content security policy, which stays the same, blocks it.
  await writeFile(report, original.replace('</body>', '<script>alert(1)</script></body>'));
  expect(await policyOf('/pass/index.html')).toBe(policy);
  // A report is regenerated if it does not have the content security policy of the current Labrys version.
  await writeFile(report, '<!doctype html><script>alert(1)</script>');
  const again = await server.get('/pass/index.html');
  expect(await again.text()).toBe(original);
  expect(again.headers.get('content-security-policy')).toBe(policy);
});

test('invalid files are named on the results page, and other runs are still shown', async () => {
  await using server = await served('pass', 'staleRead', 'undecided');
  const torn = (await readFile(join(server.path, 'undecided', 'result.json'), 'utf8')).slice(0, 300);
  await writeFile(join(server.path, 'undecided', 'result.json'), torn);
  await writeFile(join(server.path, 'pass', 'plan.json'), '{"format":"labrys/plan@3"}');
  await writeFile(join(server.path, 'trend.jsonl'), '{"format":"labrys/trend@1","run":"x"}\n{"form');
  const page = textOf(await (await server.get('/')).text());
  expect(page).toContain('1 new violation');
  expect(page).toMatch(/undecided\/result\.json cannot be read: /);
  expect(page).toMatch(/pass\/plan\.json is not valid: run: should be a name/);
  expect(page).toMatch(/trend\.jsonl: line 1 was ignored: night: should be text, but is absent/);
  expect(page).toMatch(/trend\.jsonl: line 2 was ignored: /);
});

test('files outside of the results directory are not served, and nodes’ data is served as text', async () => {
  await using server = await served('pass');
  const data = join(server.path, 'pass', 'nodes', 'n1', 'data');
  await mkdir(data, { recursive: true });
  await writeFile(join(data, 'index.html'), '<script>alert(1)</script>');
  await symlink('/etc/passwd', join(data, 'passwd'));
  const page = await server.get('/pass/nodes/n1/data/index.html');
  expect(page.headers.get('content-type')).toMatch('text/plain');
  expect(page.headers.get('x-content-type-options')).toBe('nosniff');
  expect((await server.get('/pass/nodes/n1/data/passwd')).status).toBe(404);
  for (const path of ['/../../etc/passwd', '/pass/..%2f..%2fetc/passwd', '/.hidden', '/no-such-run/'])
    expect(await raw(server.url, path)).toBe(404);
  expect(await raw(server.url, '//')).toBe(200);
});

test('requests with another host or method are rejected', async () => {
  await using server = await served('pass');
  expect(await raw(server.url, '/', { host: 'evil.example' })).toBe(421);
  expect(await raw(server.url, '/', {}, 'POST')).toBe(405);
  expect(await raw(server.url, '/', {}, 'HEAD')).toBe(200);
});

test('a port in use is an error with a hint', async () => {
  await using server = await served();
  await expect(serveResults(server.path, Number(new URL(server.url).port))).rejects.toMatchObject({
    exitCode: 3,
    message: expect.stringContaining('cannot listen on 127.0.0.1:') as string,
    hint: expect.stringContaining('--port') as string,
  });
});
