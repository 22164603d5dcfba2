import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { NotApplied } from '../../client.ts';
import type { Settings } from '../../system.ts';
import { usualForm } from '../../support/choose-form.ts';
import system from './system.ts';

const settings: Settings = { options: {}, bug: undefined, runtime: 'sim' };
const { signal } = new AbortController();

test('the example redirects clients to the primary, and confirms no write while a backup is down', async () => {
  const sim = present(system.simulation?.(1, settings));
  const { runtime, time } = sim;
  const results = await sim.run(async () => {
    const { nodes } = await runtime.provision(
      {
        run: 'example',
        folder: '',
        nodes: ['n1', 'n2', 'n3'],
        ports: system.ports,
        recipe: () => expect.unreachable(),
        log: () => {},
      },
      signal,
    );
    await system.setup?.(nodes, { settings, time, signal });
    const backup = present(nodes[2]);

    const client = await present(system.clients[0]).open({ node: backup, nodes, process: 0, settings, time });
    const ask = (f: string, value?: unknown): Promise<unknown> =>
      present(client[f])({
        key: 'x',
        value,
        process: 0,
        session: { id: 0, token: undefined },
        answeredBy() {},
        form: usualForm,
        signal,
      });
    await ask('write', 1);
    const answers = [await ask('cas', [1, 2]), await ask('cas', [1, 3]), await ask('read')];
    await nodes[1]?.kill();
    const unknown = await ask('write', 4).catch((error: unknown) => error);
    await nodes[0]?.kill();
    const refused = await ask('write', 5).catch((error: unknown) => error);
    await nodes[0]?.start();
    await nodes[1]?.start();
    return { answers, unknown, refused, after: await ask('read') };
  });
  expect(results.answers).toEqual([true, false, 2]);
  expect(results.unknown).not.toBeInstanceOf(NotApplied);
  expect(results.refused).toBeInstanceOf(NotApplied);
  expect(results.after).toBe(4);
});

test.each(['primary-backup.ts', 'system.ts'])('the guide contains %s unchanged', (file) => {
  const guide = readFileSync(new URL('../README.md', import.meta.url), 'utf8');
  expect(guide).toContain(readFileSync(new URL(file, import.meta.url), 'utf8'));
});

function present<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('unexpectedly undefined');
  return value;
}
