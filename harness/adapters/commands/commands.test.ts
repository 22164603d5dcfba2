import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { seeded } from '../../random.ts';
import { startProgram } from '../../support/start-program.ts';
import { realTime } from '../../support/time-real.ts';
import { mayHaveBeenRefused, meaningOf, reportsProblem, untilEnded } from './execute.ts';
import {
  Drivers,
  finalCommands,
  isDriver,
  placesToCheck,
  roleOf,
  ROLES,
  selectCommands,
} from './schedule.ts';
import { commandsIn, printsErrors, servicesNamedIn } from './templates.ts';

test('commands run only beside those that their roles allow', () => {
  const names = fc.subarray(ROLES.flatMap((role) => [`${role}_a`, `${role}_b`]));
  fc.assert(
    fc.property(names, fc.nat(), fc.array(fc.nat(9), { size: 'medium' }), (all, seed, steps) => {
      const random = seeded(seed);
      const drivers = new Drivers(selectCommands(all, random), 3);
      const [running, started]: [string[], string[]] = [[], []];
      for (const step of steps) {
        const [ended] = running.splice(step, 1);
        if (ended !== undefined) drivers.observe({ process: 0, type: 'ok', f: ended });
        const next = drivers.next({ process: 0, node: 'n1', time: 0, random });
        if (typeof next === 'string') continue;
        drivers.observe({ process: 0, type: 'invoke', f: next.f });
        running.push(next.f);
        started.push(next.f);
        expect(roleOf(next.f)).toMatch(/driver|anytime/);
        const roles = running.filter(isDriver).map(roleOf);
        expect(roles.length).toBeLessThanOrEqual(roles.every((role) => role === 'parallel_driver') ? 3 : 1);
      }
      if (started.some((name) => roleOf(name) === 'singleton_driver'))
        expect(started.filter(isDriver)).toHaveLength(1);
    }),
  );
});

async function endingOf(script: string, limitMs = 60_000) {
  const program = startProgram(['sh', '-c', script]);
  const started = { ...program, kill: () => program.signal('SIGKILL') };
  return await untilEnded(started, limitMs, realTime(), new AbortController().signal);
}

const run = async (script: string, limitMs?: number) => meaningOf(await endingOf(script, limitMs));

const REFUSED = 'echo "curl: (7) Failed to connect to api port 80" >&2';

test.for<[string, boolean]>([
  ['echo "k7 has two numbers"; exit 1', true],
  ['echo "k7 has two numbers"; exit 3', true],
  ['echo "assertion left == right failed"; exit 101', true],
  ['echo "curl: (22) The requested URL returned error: 404"; exit 22', true],
  ['echo "curl: (22) The requested URL returned error: 500"; exit 22', false],
  ['echo "jq: error (at <stdin>:1): wrong price"; exit 5', true],
  ['echo "psql: error: the database system is shutting down"; exit 2', false],
  ['echo "expected 200, got 503"; exit 5', false],
  ['exit 1', false],
  ['echo "placing an order"; exit 1', false],
  [`${REFUSED}; exit 1`, false],
  ['echo "the request timed out"; exit 1', false],
  ['echo "k7 was charged twice after a timeout"; exit 1', true],
  ['echo "the connection was refused twice: ECONNREFUSED"; exit 1', false],
  ['echo "retrying: Connection refused"; echo "k14 has the total 0"; exit 1', true],
  ['echo "retrying: Connection refused"; echo "giving up on k14"; exit 1', false],
  ['echo "k14 is still unpaid, giving up"; exit 1', true],
  ['echo "ERROR 409: Conflict."; exit 1', false],
  [`printf '  File "a.py", line 3\\n    assert get(timeout=5) == 7\\nAssertionError\\n'; exit 1`, true],
  [`printf '  File "a.py", line 3\\n    assert get() == 7\\nTimeoutError\\n'; exit 1`, false],
])('whether a driver that runs `%s` reports a problem: %s', async ([script, expected]) => {
  expect(reportsProblem(await endingOf(script), (line) => line === 'placing an order')).toBe(expected);
});

test('a silent failure is a problem only in a driver that prints the errors of its requests', async () => {
  expect(reportsProblem(await endingOf('exit 1'), () => false, true)).toBe(true);
  expect(reportsProblem(await endingOf('exit 22'), () => false, true)).toBe(false);
  expect(reportsProblem(await endingOf(`${REFUSED}; exit 1`), () => false, true)).toBe(false);
});

test.for<[string, boolean]>([
  ['true', true],
  ['echo "the shop said 503"', true],
  ['echo "expected 409, got 200"', false],
  ['echo "could not fetch k7"', true],
  [`echo 'k7: unexpected answer {"error":"slow down"}'`, true],
  [`echo 'AssertionError: 503 != 200'; echo 'Ran 1 test in 0.1s'; echo 'FAILED (failures=1)'`, true],
  [`echo 'AssertionError: 404 != 200'; echo 'Ran 1 test in 0.1s'; echo 'FAILED (failures=1)'`, false],
  ['echo "could not find k7"', false],
  ['echo "k429 is gone"', false],
])('whether a check that runs `%s` and fails may have been refused: %s', async ([script, expected]) => {
  expect(mayHaveBeenRefused(await endingOf(`${script}; exit 1`))).toBe(expected);
});

test('the final phase repeats a check that may pass later for 20 s at each node', () => {
  const selected = { first: undefined, drivers: [], checks: ['finally_a', 'finally_b'] };
  const final = finalCommands(selected, ['n1', 'n2'], (check) => (check === 'finally_a' ? 20e9 : 0));
  const lastCalls: Record<string, number> = {};
  for (let second = 0, next; next !== 'done';) {
    next = final.next({ process: 0, node: 'n1', time: second * 1e9, random: seeded(1) });
    if (next === 'wait') second++;
    if (typeof next === 'string') continue;
    lastCalls[`${next.f} ${(next.value as { via: string }).via}`] = second;
    final.observe?.({ process: 0, type: 'ok', f: next.f });
  }
  expect(lastCalls).toEqual({
    'finally_a n1': 20,
    'finally_a n2': 40,
    'finally_b n1': 40,
    'finally_b n2': 40,
  });
});

test.for([
  ['head -c 3000000 /dev/urandom', 'ok'],
  ['echo "order k7: not found"; exit 1', 'failed'],
  ['head -c 3000 /dev/urandom; exit 1', 'error'],
  ['printf "Bestellung f\\374r k7 fehlt"; exit 1', 'failed'],
  [`${REFUSED}; exit 1`, 'error'],
  [`${REFUSED}; echo "k7 is gone"; exit 1`, 'failed'],
  [`${REFUSED}; echo "k7 is gone" >&2; exit 1`, 'failed'],
  ['echo "{}"; echo "curl: (22) The requested URL returned error: 503" >&2; exit 22', 'error'],
  ['echo "curl: (22) The requested URL returned error: 404" >&2; exit 22', 'failed'],
  ['echo "k7 has a total of 503"; exit 1', 'failed'],
  ['echo "wrong total: expected 500, got 502"; exit 1', 'failed'],
  ['echo "expected 200, got 502"; exit 1', 'error'],
  ['if then', 'error'],
  [`echo "KeyError: 'SHOP_URL'"; exit 1`, 'error'],
  ['echo "AssertionError: KeyError is not what k7 should have"; exit 1', 'failed'],
  ['cat --no-such-option', 'error'],
  ['echo "Exception in thread Thread-1 (check):"; echo "AssertionError: k7 is gone"', 'error'],
  [`echo "Exception in thread Thread-1 (check):"; ${REFUSED}`, 'ok'],
  [`printf 'status \\033[31m429\\033[0m'; exit 1`, 'error'],
  ['echo "GET /total -> 429"; exit 1', 'error'],
  ['echo "GET /orders/429 has no total"; exit 1', 'failed'],
  ['echo "HTTP 429"; exit 1', 'error'],
  ['cat < /no/such/file; exit 0', 'error'],
  ['if no-such-program; then exit 1; fi', 'error'],
  [`echo '{"statusCode":429}'; exit 1`, 'error'],
  [`echo '{"status": 200, "total": 429}'; exit 1`, 'failed'],
  ['[ "$(no-such-program)" = 1 ]', 'error'],
  ['set -u; echo $NO_SUCH_VARIABLE', 'error'],
  ['kill -SEGV $$', 'error'],
  [`"${process.execPath}" -e 'require("no-such-module")'`, 'error'],
  [`"${process.execPath}" -e 'fetch("http://127.0.0.1:2")'`, 'error'],
])('a check that runs `%s` has the outcome %s', { timeout: 60_000 }, async ([script = '', outcome]) => {
  expect(await run(script)).toMatchObject({ outcome });
});

test('a command that hangs is killed with its children', { timeout: 60_000 }, async () => {
  expect(await run('sleep 600 & wait', 50)).toMatchObject({
    outcome: 'error',
    what: expect.stringContaining('did not finish in time') as string,
  });
});

test('a directory whose programs cannot be run is rejected with the reason', () => {
  const folder = mkdtempSync(join(tmpdir(), 'commands-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  expect(() => commandsIn(join(folder, 'missing'))).toThrow('no such directory');
  writeFileSync(join(folder, 'load.sh'), '');
  expect(() => commandsIn(folder)).toThrow('no program generates load; it has load.sh');
  const driver = join(folder, 'parallel_driver_load');
  writeFileSync(driver, '#!/no/such/shell\n');
  expect(() => commandsIn(folder)).toThrow('is not executable');
  chmodSync(driver, 0o755);
  expect(() => commandsIn(folder)).toThrow('needs /no/such/shell');
  writeFileSync(driver, '#!/bin/sh\n');
  expect(commandsIn(folder)).toEqual(['parallel_driver_load']);
});

test('the final checks reach every replica, even of a service that is not a node', () => {
  const services = ['api-1', 'api-2', 'search-1', 'search-2', 'search-3', 'db'].map((name) => ({
    name,
    replicaOf: /^(.*)-\d$/.exec(name)?.[1],
  }));
  expect(placesToCheck(['api-1', 'api-2'], services)).toEqual(['api-1', 'api-2', 'search-2', 'search-3']);
  // A command in a container chooses its own replicas.
  expect(placesToCheck([], services)).toEqual([]);
});

test.each([
  ['curl "$LABRYS_ADDRESS/orders"', []],
  ['curl "$LABRYS_ADDRESS_API"; psql -h "$LABRYS_ADDRESS_MY_DB_5432"', ['api-1', 'api-2', 'my-db']],
  ['curl "$(printenv LABRYS_ADDRESS_$service)"', ['api-1', 'api-2', 'my-db', 'mail']],
  ['for service in $LABRYS_SERVICES; do :; done', ['api-1', 'api-2', 'my-db', 'mail']],
  ['exec python3 -m tests.order', ['api-1', 'api-2', 'my-db', 'mail']],
])('the text of a driver shows which services it may use: %s', (script, expected) => {
  const folder = mkdtempSync(join(tmpdir(), 'labrys-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'parallel_driver_order'), script);
  const replicas = ['api-1', 'api-2'].map((name) => ({ name, replicaOf: 'api' }));
  expect(servicesNamedIn(folder, [...replicas, { name: 'my-db' }, { name: 'mail' }])).toEqual(expected);
});

test.for<[string, boolean]>([
  ['curl -fsS "$URL" | jq -e .paid', true],
  ['curl --fail \\\n  --silent --show-error "$URL"', true],
  ['curl -f "$URL"', true],
  ['curl -sf "$URL"', false],
  ['curl -sS -w "%{http_code}" "$URL"', false],
  ['curl -fsS "$URL"; curl -fs "$URL"', false],
  ['curl -fsS "$URL" 2> /dev/null', false],
  ['python3 order.py', false],
])('whether the script `%s` evidently prints the errors of its requests: %s', ([script, expected]) => {
  const folder = mkdtempSync(join(tmpdir(), 'labrys-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'driver'), script);
  expect(printsErrors(join(folder, 'driver'))).toBe(expected);
});
