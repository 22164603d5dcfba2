import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Something that a simulated node has printed. `at` is in virtual ms. */
export interface Printed {
  readonly at: number;
  readonly stream: 'stdout' | 'stderr';
  readonly text: string;
}

/** Write a node's output into the run's folder. Synchronously, because a simulated run cannot await file access. */
export function writeOutput(folder: string, node: string, output: readonly Printed[]): void {
  const nodeFolder = join(folder, 'nodes', node);
  mkdirSync(nodeFolder, { recursive: true });
  const texts = { stdout: '', stderr: '' };
  const bytes = { stdout: 0, stderr: 0 };
  const times = output.map(({ at, stream, text }) => {
    texts[stream] += text;
    bytes[stream] += Buffer.byteLength(text);
    return `${JSON.stringify({ time: Math.round(at * 1e6), ...bytes })}\n`;
  });
  writeFileSync(join(nodeFolder, 'stdout.log'), texts.stdout);
  if (texts.stderr !== '') writeFileSync(join(nodeFolder, 'stderr.log'), texts.stderr);
  writeFileSync(join(nodeFolder, 'times.jsonl'), times.join(''));
}
