import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { runTest } from '../../harness/in-tests/vitest.ts';
import { labrys, noNamespaces, scratch, unless } from './labrys.ts';

const TILL = join(import.meta.dirname, '../../harness/adapters/application/testing/system.ts');

/**
 * A script that sends an HTTP request and prints the body of the response, or fails if the status is not 200. It uses
 * Perl, which exists on every machine that can run the nodes.
 */
const REQUEST = `#!/usr/bin/perl
use IO::Socket::INET;
my $socket = IO::Socket::INET->new($ARGV[1]) or die "$!\\n";
print $socket "$ARGV[0] /$ARGV[2] HTTP/1.0\\r\\n\\r\\n";
local $/;
<$socket> =~ /^\\S+ 200 .*\\r\\n\\r\\n(.*)/s or die "no reply\\n";
print $1;`;

const DRIVER = `"$(dirname "$0")/helper_request" POST "$LABRYS_ADDRESS_API" "$LABRYS_KEY" && echo "$LABRYS_KEY" >> "$LABRYS_STATE/paid"`;
const CHECK = `for order in $(tail -5 "$LABRYS_STATE/paid"); do
  charges=$("$(dirname "$0")/helper_request" GET "$LABRYS_ADDRESS_PAYMENTS_HTTP" "$order")
  [ "$charges" = "$EXPECTED" ] || { echo "$order has $charges charges"; exit 1; }
done`;

describe.skipIf(noNamespaces)(unless(noNamespaces, 'properties on real nodes'), { timeout: 300_000 }, () => {
  async function testCommands(results: string, scripts: Readonly<Record<string, string>>) {
    const commands = join(results, 'commands');
    mkdirSync(commands);
    writeFileSync(join(commands, 'helper_request'), REQUEST, { mode: 0o755 });
    for (const [name, script] of Object.entries({ parallel_driver_order: DRIVER, ...scripts }))
      writeFileSync(join(commands, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    return await runTest(TILL, { commands, results, time: '2s', seed: 1 });
  }

  test('two scripts are a test', async () => {
    using folder = scratch();
    const run = await testCommands(folder.path, { finally_check: `EXPECTED=1\n${CHECK}` });
    expect(run).toPass();
    expect(run.result?.properties?.map(({ name, outcome }) => [name, outcome])).toEqual([
      ['finally_check', 'held'],
      ['the journal is in order', 'held'],
    ]);
  });

  test('a failed check is a violation, also when the run is checked again, and a broken one is not', async () => {
    using folder = scratch();
    const run = await testCommands(folder.path, {
      finally_broken: 'if then',
      finally_check: `EXPECTED=0\n${CHECK}`,
    });
    expect(run.sentence).toMatch(/^“finally_check” failed .* exit code 1: k\d+ has 1 charges/);
    expect(run.result?.counterexample?.leadUp?.operations[0]?.f).toBe('parallel_driver_order');
    expect(run.result?.properties?.[1]).toMatchObject({ name: 'finally_broken', outcome: 'undecided' });
    expect(run.result?.lastOutput?.[0]?.lines.join('\n')).toMatch(/syntax error/i);
    const again = await labrys('check', join(run.report ?? '', '..'), '--json');
    expect(JSON.parse(again.stdout)).toMatchObject({ verdict: 'violation', sentence: run.sentence });
  });

  test('an assertion in a node survives restarts that truncate its file', async () => {
    using folder = scratch();
    const options = {
      bug: 'fails-once',
      nemesis: 'kill:all',
      quorum: 'always',
      time: '6s',
      seed: 1,
    } as const;
    const run = await runTest(TILL, { ...options, results: folder.path });
    expect(run.result?.metrics.faults).toBeGreaterThan(0);
    expect(run.sentence).toMatch(
      /“the journal is in order” failed in payments at .* \(till.mjs:1\): \{"order":"k\d+"\}/,
    );
    expect(readFileSync(run.report ?? '', 'utf8')).toMatch(/What happened to k\d+/);
  });
});
