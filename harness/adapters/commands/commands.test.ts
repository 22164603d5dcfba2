import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { seeded } from '../../random.ts';
import { startProgram } from '../../support/start-program.ts';
import { realTime } from '../../support/time-real.ts';
import { meaningOf, untilEnded } from './execute.ts';
import {
  Drivers,
  finalCommands,
  isDriver,
  placesToCheck,
  roleOf,
  ROLES,
  selectCommands,
} from './schedule.ts';
import { commandsIn } from './templates.ts';

test('commands run only beside those that their roles allow', async () => {
  const names = fc.subarray(ROLES.flatMap((role) => [`${role}_a`, `${role}_b`]));
  await fc.assert(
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
  ['head -c 3000000 /dev/urandom', 'answer'],
  ['echo "order k7: not found"; exit 1', 'objection'],
  ['exit 1', 'objection'],
  ['echo "expected 200, got 502"; exit 1', 'objection'],
  ['echo "AssertionError: KeyError is not what k7 should have"; exit 1', 'objection'],
  ['echo "k7 has two numbers"; exit 3', 'outage'],
  [`${REFUSED}; exit 7`, 'outage'],
  ['kill -KILL $$', 'outage'],
  ['echo "error: 429"; echo "giving up"; exit 1', 'refusal'],
  ['echo "error: 429"', 'answer'],
  ['echo "ConnectionRefusedError: [Errno 111] Connection refused"; exit 1', 'surprise'],
  [`echo "KeyError: 'SHOP_URL'"; exit 1`, 'surprise'],
  ['no-such-program', 'surprise'],
  ['no-such-program; true', 'surprise'],
  ['if then', 'surprise'],
])('`%s` ends as expected: %s', async ([script = '', expected]) => {
  const { ending, hasObjected } = meaningOf(await endingOf(script), [/error: 429/]);
  expect(hasObjected ? 'objection' : ending).toBe(expected);
});

test('a command that hangs is killed with its children', { timeout: 60_000 }, async () => {
  expect(await run('sleep 600 & wait', 50)).toMatchObject({
    ending: 'outage',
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
