import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  findTestEnvironment,
  whyNoCompose,
} from '../../harness/provision/docker/testing/test-environment.ts';
import type { Result } from '../../harness/record/result.ts';
import { labrysInProcess, scratch, start, unless } from './labrys.ts';

const { engine } = await findTestEnvironment();
const missing = await whyNoCompose(engine);

const SHOP = join(import.meta.dirname, '../../examples/shop');

/**
 * With this seed, the swarm's first fault targets the worker, so even a short run on a slow machine includes that
 * fault.
 */
const SEED = '17';

async function resultOf(
  words: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<Result> {
  using folder = scratch();
  const run = await start(['test', ...words, '--seed', SEED, '--json', '--results', folder.path], env)
    .finished;
  expect(run.code, run.stdout + run.stderr).toBeLessThan(3);
  return JSON.parse(run.stdout) as Result;
}

const assertion = (message: string, condition: boolean): string =>
  JSON.stringify({ antithesis_assert: { message, assert_type: 'always', hit: true, condition } });

/**
 * A server that fails an assertion and exits the first time it runs. Docker then restarts it, and the new process
 * truncates the assertion file.
 */
const SERVER = `exec 3> "$ANTITHESIS_SDK_LOCAL_OUTPUT"
if mkdir /tmp/started; then echo '${assertion('the first start works', false)}' >&3; sleep 1; exit 1; fi
echo '{"antithesis_setup":{"status":"complete"}}' >> "$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"
exec sleep infinity`;

/** A driver script that sends one request, which is allowed to fail, and then reports an assertion. */
const DRIVER = `#!/bin/bash
(exec 3<> /dev/tcp/web/8080; printf 'GET /charges/none HTTP/1.0\\r\\n\\r\\n' >&3; timeout 2 cat <&3)
echo '${assertion('each execution counts', true)}' > "$ANTITHESIS_SDK_LOCAL_OUTPUT"`;

/** A script that reports an assertion the way an SDK does, by loading the native library and calling its function. */
const USES_LIBRARY = `#!/usr/bin/env python3
import ctypes
line = b'${assertion('the library works', true)}'
ctypes.CDLL("/usr/lib/libvoidstar.so").fuzz_json_data(line, ctypes.c_size_t(len(line)))`;

describe.skipIf(missing)(unless(missing, 'an application in a compose file'), { timeout: 900_000 }, () => {
  test(
    'the example shop passes, and one command finds each of its bugs',
    { tags: 'exhaustive' },
    async () => {
      const command = [join(SHOP, 'system.ts'), '--nemesis', 'swarm', '--time', '12s'];
      const correct = await resultOf(command);
      expect(correct.verdict, correct.sentence).toBe('pass');
      const bugs = ['no-idempotency-key', 'no-sweep', 'check-then-insert'];
      // The runs take turns, because an overloaded machine would make them undecided.
      const results = await Array.fromAsync(bugs, (BUG) => resultOf(command, { BUG }));
      // A swarm interrupts the worker several times, so an order may be charged more than twice.
      expect(results.map(({ sentence }) => sentence)).toEqual(
        ['[2-9]', '0', '[2-9]'].map(
          (charges) =>
            expect.stringMatching(
              `^“each order is charged exactly once” did not hold .* expected 1, but got ${charges}`,
            ) as string,
        ),
      );
    },
  );

  test('`init` recognizes the shop as an application', async () => {
    using folder = scratch();
    const { stdout } = await labrysInProcess(
      'init',
      join(SHOP, 'compose.yml'),
      '--to',
      folder.path,
      '--json',
    );
    const {
      files,
      test: command,
      withoutCode,
    } = JSON.parse(stdout) as { files: string[]; test: string; withoutCode?: string };
    expect(readFileSync(files[0] ?? '', 'utf8')).toMatch(
      /'http:\/\/api:8080'[^]*'db', 'payments', 'queue', 'worker'[^]*invariants/,
    );
    expect(command).toMatch(/--nemesis swarm$/);
    expect(withoutCode).toBeUndefined();
  });

  test('a test template in a container runs without an option, is the end of the clients’ links, and loses no assertion', async () => {
    using folder = scratch();
    const services = {
      server: {
        image: 'debian:bookworm-slim',
        command: 'sh /server.sh',
        restart: 'always',
        user: '1000',
        volumes: ['./server.sh:/server.sh:ro'],
      },
      web: { build: SHOP, command: 'payments', expose: [8080] },
      client: {
        build: SHOP,
        entrypoint: 'sleep infinity',
        depends_on: ['server', 'web'],
        volumes: ['./main:/opt/antithesis/test/v1/main:ro'],
      },
    };
    const files = {
      'compose.yml': JSON.stringify({ services }),
      'server.sh': SERVER,
      'main/first_prepare': '#!/bin/sh\nmkdir /tmp/keys',
      'main/parallel_driver_load': DRIVER,
      'main/finally_library': USES_LIBRARY,
      'main/finally_prepared': '#!/bin/sh\ntest -d /tmp/keys',
      'main/eventually_no_interpreter': '#!/no/such/shell\n',
      'main/helper_never': '#!/bin/sh\nexit 1',
    };
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder.path, path)), { recursive: true });
      writeFileSync(join(folder.path, path), text, { mode: 0o755 });
    }
    const faults = ['--nemesis', 'lost-reply:clients..web', '--time', '3s'];
    const result = await resultOf([join(folder.path, 'compose.yml'), ...faults]);
    // The fault counts as confirmed only if a reply to a driver script was actually lost.
    expect(result.metrics.faultsConfirmed).toBeGreaterThan(0);
    expect(result.sentence).toMatch(/“the first start works” failed in server/);
    const found = new Map(result.properties?.map((property) => [property.name, property]));
    expect(Object.fromEntries([...found].map(([name, { outcome }]) => [name, outcome]))).toEqual({
      'the first start works': 'violated',
      'each execution counts': 'held',
      'the library works': 'held',
      finally_library: 'held',
      finally_prepared: 'held',
      eventually_no_interpreter: 'undecided',
    });
    // Apart from the three checks, every operation is one execution of the driver script.
    expect(found.get('each execution counts')?.evaluations).toBe(result.metrics.operations - 3);
  });
});
