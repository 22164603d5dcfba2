import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, inflateRawSync } from 'node:zlib';
import type { Finished } from './labrys.ts';

/**
 * Returns the passages of a command's output and results that contain the word `planted`, with which every secret in
 * these tests begins. Compressed files and the compressed data in reports are searched too.
 */
export function plantedIn(results: string, { stdout, stderr }: Finished): readonly string[] {
  const files = readdirSync(results, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .map((path) => [path, path.endsWith('.gz') ? gunzipSync(readFileSync(path)) : readFileSync(path)]);
  return [...files, ['stdout', stdout], ['stderr', stderr]].flatMap(([name, content]) => {
    const text = String(content);
    const packed = [...text.matchAll(/<template name="[^"]*">([\w+/=]+)</g)].map(([, data = '']) =>
      inflateRawSync(Buffer.from(data, 'base64')),
    );
    const [passage] = /.{0,80}planted.{0,40}/.exec([text, ...packed].join('\n')) ?? [];
    return passage === undefined ? [] : `${String(name)}: ${passage}`;
  });
}
