import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Dockerode from 'dockerode';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { EnvironmentError } from '../../../errors.ts';
import { dockerRuntime } from '../docker.ts';
import { settledWithin, withRequestTimeout } from './request-timeout.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'labrys-timeout-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

test('a request without a response is rejected, and the error names it', async () => {
  await using engine = await startEngine(() => undefined, 200);
  const failure = await engine.docker.listContainers({ all: true }).catch((error: unknown) => error);
  expect(failure).toBeInstanceOf(EnvironmentError);
  expect((failure as EnvironmentError).message).toBe(
    'the Docker engine has not responded to /containers/json for 0.2 s',
  );
  expect((failure as EnvironmentError).hint).toContain('appears to be hung');
});

test('the timeout does not apply to the rest of a streamed response', async () => {
  await using engine = await startEngine((_, response) => {
    response.writeHead(200);
    response.write('begun, ');
    setTimeout(() => response.end('ended'), 2 * timeoutMs);
  });
  const stream = await engine.docker.getContainer('n1').getArchive({ path: '/' });
  let text = '';
  for await (const chunk of stream) text += String(chunk);
  expect(text).toBe('begun, ended');
});

test('requests with their own abort signal have no timeout', async () => {
  await using engine = await startEngine(
    (_, response) => void setTimeout(() => response.end('{}'), 2 * timeoutMs),
  );
  const stop = new AbortController();
  await expect(engine.docker.pull('x', { abortSignal: stop.signal })).resolves.toBeDefined();
});

test('requests succeed again when the engine has recovered', async () => {
  let hangs = true;
  await using engine = await startEngine((_, response) => (hangs ? undefined : response.end('[]')));
  await expect(engine.docker.listContainers()).rejects.toThrow('has not responded');
  hangs = false;
  await expect(engine.docker.listContainers()).resolves.toEqual([]);
});

test('a run on an engine that responds only to pings fails, and the error names the request', async () => {
  await using engine = await startEngine(() => undefined, 200);
  const found = { docker: engine.docker, url: 'unix:///engine.sock', host: '127.0.0.1' };
  const logged: unknown[] = [];
  const failure = await dockerRuntime(async () => found)
    .provision(
      {
        run: 'hangs',
        folder,
        nodes: ['n1'],
        ports: {},
        recipe: () => ({ command: ['true'], image: 'any' }),
        log: (line) => logged.push(line),
      },
      new AbortController().signal,
    )
    .catch((error: unknown) => error);
  expect(failure).toBeInstanceOf(EnvironmentError);
  expect(failure).toMatchObject({
    exitCode: 3,
    message:
      'cannot look for image debian:bookworm-slim: the Docker engine has not responded to /images/debian:bookworm-slim/json for 0.2 s',
    hint: expect.stringContaining('appears to be hung'),
  });
  expect(logged).toContainEqual(expect.objectContaining({ message: 'clean-up failed' }));
});

test('settledWithin resolves after success, after failure, and after the timeout', async () => {
  await expect(settledWithin(Promise.reject(new Error('no')), 60_000)).resolves.toBeUndefined();
  await expect(settledWithin(Promise.resolve(), 60_000)).resolves.toBeUndefined();
  await expect(settledWithin(new Promise(() => {}), 1)).resolves.toBeUndefined();
});

/** This timeout is long enough for a response on a busy machine. */
const timeoutMs = 1_000;

/** Starts a fake Docker engine that listens on its own socket. */
async function startEngine(
  listener: RequestListener,
  requestTimeoutMs: number = timeoutMs,
): Promise<AsyncDisposable & { readonly docker: Dockerode }> {
  const server = createServer(listener);
  const socketPath = join(folder, 'engine.sock');
  await new Promise<void>((resolve) => server.listen(socketPath, resolve));
  return {
    docker: withRequestTimeout(new Dockerode({ socketPath }), requestTimeoutMs),
    [Symbol.asyncDispose]: () => {
      server.closeAllConnections();
      return new Promise<void>((resolve) => server.close(() => resolve()));
    },
  };
}
