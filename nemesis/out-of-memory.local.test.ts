import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { commandPath } from 'labrys';
import { unlessInside } from '../harness/provision/local/testing/test-environment.ts';
import { availableLocalRuntime } from './testing/available-runtimes.ts';
import { testbedOn } from './testing/runtime-testbed.ts';

const { runtime } = await availableLocalRuntime();
const compiler = commandPath('cc') ?? '';
const unless = unlessInside.reason || (compiler ? '' : ' (skipped: there is no C compiler)');

/** A correct program that needs 2 MB of stack once the file `go` appears, and then reports whether it can allocate memory. */
const PROGRAM = `
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>
static void use_stack(void) {
    volatile char buffer[2 << 20];
    for (size_t i = 0; i < sizeof buffer; i++) buffer[i] = 1;
}
int main(void) {
    creat("started", 0644);
    while (access("go", F_OK) != 0) usleep(10000);
    use_stack();
    creat(malloc(1 << 20) ? "granted" : "denied", 0644);
    pause();
}`;

test.skipIf(unless !== '')(
  `a memory limit denies allocations, but lets the stack grow${unless}`,
  async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-stack-'));
    const program = join(folder.path, 'program');
    execFileSync(compiler, ['-O0', '-x', 'c', '-o', program, '-'], { input: PROGRAM });
    await using testbed = await testbedOn(runtime, { command: [program] });
    const [node] = testbed.cluster.nodes;
    const has = (file: string): boolean => existsSync(`${node?.member?.data}/${file}`);
    await vi.waitUntil(() => has('started'), { timeout: 30_000 });
    await node?.limits?.tighten('memory', 0);
    await node?.write?.({ go: '' });
    await vi.waitUntil(async () => has('denied') || has('granted') || (await node?.state()) === 'dead', {
      timeout: 30_000,
    });
    expect([await node?.state(), has('denied')]).toEqual(['running', true]);
  },
);
