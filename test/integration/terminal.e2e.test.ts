import xterm from '@xterm/headless';
import { spawn, spawnSync } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { scratch, unless } from './labrys.ts';

const root = join(import.meta.dirname, '../..');
const command = [process.execPath, join(root, 'harness/cli/bin.js')];
const noScript = spawnSync('script', ['--version'], { encoding: 'utf8' }).stdout?.includes('util-linux')
  ? undefined
  : 'it needs `script` of util-linux';

interface Seen {
  readonly code: number | null;
  /** The final contents of the terminal, including the scrollback. A wrapped line counts as a single line. */
  readonly lines: readonly string[];
}

/** Runs `labrys` in a terminal of the given size, and presses Ctrl-C when `interruptAt` appears on the screen. */
async function runInTerminal(
  argv: readonly string[],
  { cols, rows, interruptAt }: { cols: number; rows: number; interruptAt?: string },
): Promise<Seen> {
  const terminal = new xterm.Terminal({ cols, rows, scrollback: 100_000, allowProposedApi: true });
  const lines = (): readonly string[] => {
    const found: string[] = [];
    const { active } = terminal.buffer;
    for (let y = 0; y < active.length; y++) {
      const line = active.getLine(y);
      const text = line?.translateToString(!active.getLine(y + 1)?.isWrapped) ?? '';
      if (line?.isWrapped) found.push(`${found.pop()}${text}`);
      else found.push(text);
    }
    return found;
  };
  const words = [...command, ...argv].map((word) => `'${word}'`).join(' ');
  // Without perl on the PATH, the demo cannot create namespaces and uses the simulation, which takes seconds
  // instead of a minute.
  const typed = `stty cols ${cols} rows ${rows}; PATH=/nowhere exec ${words}`;
  const env = { ...process.env, LABRYS_NAMESPACE: '', SHELL: '/bin/sh', TERM: 'xterm' };
  const child = spawn('script', ['-qec', typed, '/dev/null'], { env });
  let pressed = interruptAt === undefined;
  child.stdout.on('data', (data: Buffer) =>
    terminal.write(data, () => {
      if (pressed || !lines().some((line) => line.includes(interruptAt as string))) return;
      pressed = true;
      child.stdin.write('\u0003');
    }),
  );
  const code = await new Promise<number | null>((resolve) => child.on('close', resolve));
  await new Promise<void>((resolve) => terminal.write('', resolve));
  return { code, lines: lines() };
}

/** Matches the lines of the live progress display. */
const ofTheView = /ok\/s|Ctrl-C: stop|no active faults|^ +\d+ s  (main|healing|final)/;

describe.skipIf(noScript)(unless(noScript, 'on a terminal'), () => {
  test('the complete output of the demo stays on the screen, without its live view', async () => {
    using results = scratch();
    const { code, lines } = await runInTerminal(['demo', '--results', results.path], { cols: 100, rows: 30 });
    const [first, second] = readdirSync(results.path)
      .filter((name) => name.includes('-raft-'))
      .map((run) => join(results.path, run, 'index.html'));
    expect(lines.filter((line) => line.includes('index.html'))).toEqual([
      `  report      ${first}`,
      `  report      ${second}`,
      `  ✓ violation, as expected: ${first}`,
      `  ✓ pass, as expected: ${second}`,
    ]);
    expect(lines).toContain('The bug was found, and the correct version passed.');
    expect(lines.filter((line) => ofTheView.test(line))).toEqual([]);
    expect(code).toBe(0);
  });

  test(
    'after Ctrl-C, the demo shows the verdict of the interrupted run, and starts no other',
    { tags: 'exhaustive' },
    async () => {
      using results = scratch();
      const { code, lines } = await runInTerminal(['demo', '--results', results.path], {
        cols: 100,
        rows: 30,
        // By the final phase, the violation has been recorded. The live progress display shows this string until the
        // verdict is known.
        interruptAt: ' s  final',
      });
      expect(lines.filter((line) => /^(Interrupted|\d  |✗|✓|\?)/.test(line))).toEqual([
        expect.stringMatching(/^1 {2}Raft with a seeded bug/),
        expect.stringMatching(/^Interrupted: /),
        expect.stringMatching(/^✗ raft · register: [\d.]+ % of reads returned stale values/),
      ]);
      expect(code).toBe(130);
    },
  );

  test('output of plug-ins and Node stays on the screen, also in a small terminal and after Ctrl-C', async () => {
    using results = scratch();
    const fault = join(results.path, 'talkative.mjs');
    writeFileSync(
      fault,
      `import pause from '${join(root, 'nemesis/pause.ts')}';
       let times = 0;
       const inject = (...args) => {
         times++;
         console.log('printed ' + times);
         process.stderr.write('begun ' + times);
         process.emitWarning('warned ' + times);
         return pause.inject(...args);
       };
       export default { ...pause, name: 'talkative', inject };`,
    );
    const { code, lines } = await runInTerminal(
      ['test', 'raft', '--runtime', 'sim', '--nemesis', fault, '--time', '60s', '--results', results.path],
      { cols: 40, rows: 5, interruptAt: 'warned 3' },
    );
    // Node emits warnings in a later tick, so their position among the other lines varies.
    const printed = lines.filter((line) => /(printed|begun|warned) [123]$/.test(line));
    expect(printed.map((line) => line.replace(/^.*Warning: /, '')).toSorted()).toEqual(
      ['begun', 'printed', 'warned'].flatMap((what) => [1, 2, 3].map((time) => `${what} ${time}`)),
    );
    expect(lines.filter((line) => line.startsWith('Interrupted'))).toHaveLength(1);
    expect(lines.filter((line) => ofTheView.test(line))).toEqual([]);
    expect(lines.filter((line) => line.startsWith('  report '))).toHaveLength(1);
    expect(code).toBe(130);
  });

  test(
    'Ctrl-C between two runs of a nightly run is not reported as a bug, and leaves no ^C in the output',
    { tags: 'exhaustive' },
    async () => {
      using results = scratch();
      const runs = ['raft --runtime sim --time 1s', 'raft --runtime sim --time 60s'] as const;
      const { code, lines } = await runInTerminal(['nightly', ...runs, '--results', results.path], {
        cols: 100,
        rows: 30,
        interruptAt: runs[0],
      });
      expect(lines.filter((line) => /Interrupted|bug in Labrys/.test(line))).toEqual([
        'Interrupted: healing faults and checking the history. Press Ctrl-C again to skip the check.',
      ]);
      expect(lines.filter((line) => line.startsWith('  report '))).toHaveLength(1);
      expect(code).toBe(130);
    },
  );
});
