import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compile } from '../../harness/agent/native/build.ts';
import type { Recipe, Runtime } from '../../harness/runtime.ts';
import { testbedOn } from './runtime-testbed.ts';
import type { Testbed } from './testbed.ts';

/**
 * The C program that runs in an otherwise empty container image. It reads the time once a second, so that the clock
 * faults can measure its clocks. It also uses more memory than the agent, so that the OOM killer selects this program.
 */
const program = `
#include <string.h>
#include <time.h>
#include <unistd.h>
static char memory[16 << 20];
int main(void) {
    memset(memory, 1, sizeof memory);
    for (struct timespec now;; sleep(1)) clock_gettime(CLOCK_REALTIME, &now);
}
`;

/** Starts a testbed of three nodes that run {@link bareRecipe}. */
export async function bareTestbedOn(runtime: Runtime): Promise<Testbed> {
  using context = mkdtempDisposableSync(join(tmpdir(), 'labrys-bare-'));
  return await testbedOn(runtime, await bareRecipe(context.path));
}

/**
 * Returns the recipe for a node whose image contains only its own program, with no shell, libraries or other
 * directories. This proves that faults do not rely on anything in the image. The program is at `/labrys/node`, as in
 * the protocol kit's images, which also verifies that no runtime hides that path. If there is no C compiler, the node
 * uses a Debian image instead.
 */
async function bareRecipe(context: string): Promise<Recipe> {
  writeFileSync(join(context, 'bare.c'), program);
  writeFileSync(join(context, 'Dockerfile'), 'FROM scratch\nCOPY bare /labrys/node\n');
  writeFileSync(join(context, '.dockerignore'), '*\n!Dockerfile\n!bare\n');
  try {
    await compile([join(context, 'bare.c')], join(context, 'bare'), ['-static']);
    return { image: 'labrys-bare', build: { context }, command: ['/labrys/node'] };
  } catch {
    return { image: 'debian:bookworm-slim', command: ['sleep', '100000'] };
  }
}
