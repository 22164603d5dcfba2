import { chownSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { dockerMaintenance } from '../../harness/provision/docker/maintenance.ts';
import {
  findTestEnvironment,
  whyNoCompose,
} from '../../harness/provision/docker/testing/test-environment.ts';
import { labrys, scratch, unless } from './labrys.ts';

const { engine } = await findTestEnvironment();
const missing = await whyNoCompose(engine);

describe.skipIf(missing)(unless(missing, 'a power failure of a compose service'), () => {
  test.concurrent.each([
    ['always', 'data:/data', 0],
    ['no', 'data:/data', 1],
    ['no', './missing:/data', 1],
  ])(
    'Redis with appendfsync %s and the mount %s ends with exit code %i',
    async (sync, mount, expected) => {
      using folder = scratch();
      const file = join(folder.path, 'compose.yml');
      const redis = {
        build: join(import.meta.dirname, '../../docker/products/redis'),
        command: `redis-server --protected-mode no --dir /data --appendonly yes --appendfsync ${sync}`,
        expose: [6379],
        volumes: [mount],
      };
      writeFileSync(file, JSON.stringify({ services: { redis }, volumes: { data: {} } }));
      const options =
        '--client redis --nemesis power-failure:one --nemesis-interval 4s --time 12s --clients 4 --rate 50';
      const { code, stdout, stderr } = await labrys(
        'test',
        file,
        ...options.split(' '),
        '--seed',
        '1',
        '--results',
        folder.path,
      );
      expect(code, stdout).toBe(expected);
      expect(stderr).toContain('disk faults affect /data in redis');
      const [run] = globSync('2*', { cwd: folder.path });
      expect((await dockerMaintenance.leftovers()).filter((one) => one.run === run && !one.inUse)).toEqual(
        [],
      );
      expect(readFileSync(join(folder.path, `${run}/history.jsonl`), 'utf8')).toContain(
        'redis has 0 of 64 pages',
      );
    },
    300_000,
  );

  test('an empty directory keeps its owner and its mode on the fault-injecting disk', async () => {
    using folder = scratch();
    for (const name of ['data', 'twin']) {
      mkdirSync(join(folder.path, name), { mode: 0o700 });
      if (process.getuid?.() === 0) chownSync(join(folder.path, name), 1234, 1234);
    }
    // The twin is read-only, so it is not moved to the disk. The service prints both directories and then fails.
    const service = {
      build: join(import.meta.dirname, '../../docker/products/redis'),
      command: ['sh', '-c', 'stat -c "rights %u:%g:%a" /data /twin; exit 1'],
      expose: [6379],
      volumes: ['./data:/data', './twin:/twin:ro'],
    };
    const file = join(folder.path, 'compose.yml');
    writeFileSync(file, JSON.stringify({ services: { redis: service } }));
    const options = '--client redis --nemesis power-failure --results'.split(' ');
    const { stdout, stderr } = await labrys('test', file, ...options, folder.path);
    expect(stderr).toContain('disk faults affect /data in redis');
    expect(stdout).toMatch(/│ (rights \d+:\d+:700)\s+│ \1/);
  }, 300_000);
});
