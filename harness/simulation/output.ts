import { appendFileSync, mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** Something that a simulated node has printed. `at` is in virtual ms. */
export interface Printed {
  readonly at: number;
  readonly stream: 'stdout' | 'stderr';
  readonly text: string;
}

/** Append to a node's output in the run's folder. Synchronously, because a simulated run cannot await file access. */
export function writeOutput(folder: string, node: string, output: readonly Printed[]): void {
  const nodeFolder = join(folder, 'nodes', node);
  mkdirSync(nodeFolder, { recursive: true });
  const texts = { stdout: '', stderr: '' };
  const sizeOf = (name: string): number =>
    statSync(join(nodeFolder, name), { throwIfNoEntry: false })?.size ?? 0;
  const bytes = { stdout: sizeOf('stdout.log'), stderr: sizeOf('stderr.log') };
  const times = output.map(({ at, stream, text }) => {
    texts[stream] += text;
    bytes[stream] += Buffer.byteLength(text);
    return `${JSON.stringify({ time: Math.round(at * 1e6), ...bytes })}\n`;
  });
  appendFileSync(join(nodeFolder, 'stdout.log'), texts.stdout);
  if (texts.stderr !== '') appendFileSync(join(nodeFolder, 'stderr.log'), texts.stderr);
  appendFileSync(join(nodeFolder, 'times.jsonl'), times.join(''));
}
