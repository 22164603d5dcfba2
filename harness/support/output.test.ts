import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

/** Runs `code` in a new process that imports the module as `output`, and returns its stdout and stderr. */
function printed(code: string, env: Readonly<Record<string, string>> = {}): readonly [string, string] {
  const module = JSON.stringify(new URL('output.ts', import.meta.url).href);
  const argv = ['--input-type=module', '--eval', `import * as output from ${module}; ${code}`];
  const { stdout, stderr } = spawnSync(process.execPath, argv, { env, encoding: 'utf8' });
  return [stdout, stderr];
}

const text = 'n1: ##[group]x\n  ::error::y\n::debug::z a::b\n';
const literal = JSON.stringify(text);

test('on GitHub, no line of the output is a command, and JSON keeps its values', () => {
  const [json, lines] = printed(
    `output.printOut(JSON.stringify(${literal})); output.printError(${literal});
     output.redirectConsole(); console.log(${literal});`,
    { GITHUB_ACTIONS: 'true' },
  );
  expect(`${json}\n${lines}`).not.toMatch(/##\[|^\s*::/m);
  expect(lines.match(/z a::b\n/g)).toHaveLength(2);
  expect(JSON.parse(json)).toBe(text);
});

test('elsewhere, text is printed as it is', () => {
  expect(printed(`output.printOut(${literal}); output.printError(${literal});`)).toEqual([text, text]);
});

test('a redirected console writes nothing to stdout', () => {
  const [stdout, stderr] = printed(`
    import { log } from 'node:console';
    output.redirectConsole();
    console.log('%d', 1); console.info(2); console.debug(3); console.dir(4); console.error(5); log(6); console.table([7]);`);
  expect([stdout, stderr]).toEqual(['', expect.stringMatching(/^1\n2\n3\n4\n5\n6\n.*│ 7 /s)]);
});

test('what a library writes to the streams itself is masked too, but a result stays valid', () => {
  const code = `
    output.redirectConsole();
    process.stderr.write('a made-up-1\\n'); process.stdout.write(Buffer.from('b made-up-1\\n'));
    output.printOut('{"verdict":"swordfish"}');`;
  expect(printed(code, { A_TOKEN: 'made-up-1', B_TOKEN: 'swordfish' })).toEqual([
    'b [masked]\n{"verdict":"swordfish"}',
    'a [masked]\n',
  ]);
});

test('nothing else writes to the streams of the harness, so that no text escapes these functions', () => {
  const cwd = join(import.meta.dirname, '..');
  // We exclude the kit, because its nodes run as separate processes whose output goes to files.
  const sources = globSync('**/*.ts', { cwd, exclude: ['kit/**', '**/testing/**', '**/*.test.ts'] });
  const writers = sources.filter((file) =>
    /process\.std(out|err)\.write\(/.test(readFileSync(join(cwd, file), 'utf8')),
  );
  expect(writers).toEqual(['support/output.ts']);
});
