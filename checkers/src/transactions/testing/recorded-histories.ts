import { existsSync, readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';

/** An entry in a collection of recorded histories, with the verdicts that are expected for it. */
export interface Recorded {
  readonly set: string;
  readonly file: string;
  readonly expected: Readonly<Record<string, boolean | readonly string[] | null>>;
}

/**
 * The directory that holds a collection of recorded histories with known verdicts, or `undefined` if none is
 * configured.
 */
export const recordedAt: string | undefined = process.env['LABRYS_HISTORIES'];

/**
 * Returns the entries for one set in the collection of recorded histories. If the collection is not available, the
 * result is empty, so that the caller can skip its tests and say why.
 */
export function recorded(set: string): Recorded[] {
  if (recordedAt === undefined || !existsSync(`${recordedAt}/MANIFEST.json`)) return [];
  const manifest = JSON.parse(readFileSync(`${recordedAt}/MANIFEST.json`, 'utf8')) as { entries: Recorded[] };
  return manifest.entries.filter((entry) => entry.set === set);
}

export function contentOf(entry: Recorded): Uint8Array {
  const bytes = readFileSync(`${recordedAt}/${entry.file}`);
  return entry.file.endsWith('.gz') ? gunzipSync(bytes) : bytes;
}
