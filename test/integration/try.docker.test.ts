import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { compose } from '../../harness/provision/docker/compose/program.ts';
import { agentImage } from '../../harness/provision/docker/agent/agent.ts';
import type { Engine } from '../../harness/provision/docker/engine/engine.ts';
import { ensureImage } from '../../harness/provision/docker/image/image.ts';
import {
  findTestEnvironment,
  whyNoCompose,
} from '../../harness/provision/docker/testing/test-environment.ts';
import { labrys, scratch, unless } from './labrys.ts';

const { engine } = await findTestEnvironment();
const missing = await whyNoCompose(engine);

const SYSTEM = `import { defineComposeSystem } from 'labrys';
import { application } from 'labrys/application';
const actions = {
  create: ({ key, exec }) => exec('app', ['touch', '/tmp/' + key]),
  remove: ({ kye }) => kye.length,
};
const invariants = { exists: { forEachKey: true, always: async ({ key, exec }) => void (await exec('app', ['ls', '/tmp/' + key])) } };
export default defineComposeSystem({
  name: 'files',
  compose: { file: import.meta.dirname + '/compose.yml' },
  clients: [application({ actions, invariants, after: { remove: 'create' } })],
});`;

test.skipIf(missing)(
  unless(missing, '`labrys try` uses the running project, and shows the line of a mistake'),
  { timeout: 300_000 },
  async () => {
    using folder = scratch();
    const { docker, url } = engine as Engine;
    // Any image with a shell will do, and the other tests need this one too.
    const { image } = agentImage();
    await ensureImage(docker, agentImage(), () => {}, new AbortController().signal);
    const [file, system] = [join(folder.path, 'compose.yml'), join(folder.path, 'system.mjs')];
    const app = { image, entrypoint: ['sleep', '300'] };
    writeFileSync(file, JSON.stringify({ name: `labrys-try-${process.pid}`, services: { app } }));
    writeFileSync(system, SYSTEM);
    const run = (...words: string[]) => compose(['-f', file, ...words], { engine: url });

    expect(await labrys('try', system)).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('is not running app'),
    });
    try {
      await run('up', '--detach');
      const { code, stdout } = await labrys('try', system);
      expect(stdout).toMatch(
        /✓.* create.*\n.*✗.* remove: Cannot read .*\n +at .*system\.mjs:5:\d+\n.*✓.* “exists”/,
      );
      expect(code).toBe(1);
    } finally {
      await run('down', '--timeout', '0');
    }
  },
);
