/**
 * Remembers which capabilities have worked on a machine or a container engine. Failures are not remembered, because the
 * user may correct their cause at any time.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { cacheFolder } from '../agent/native/build.ts';
import type { Capability } from '../runtime.ts';
import { versionOf } from '../support/version.ts';
import { bootId } from './processes.ts';

/** How long a record is kept, so that the records of earlier boots do not accumulate. */
const KEPT_MS = 7 * 24 * 3_600_000;

/** Reads a file in /proc. Resolves with an empty string if the file cannot be read. */
export const readProc = (path: string): Promise<string> => readFile(`/proc/${path}`, 'utf8').catch(() => '');

/**
 * Returns the capabilities that have worked on the machine with this description, since the last boot and with this
 * version of Labrys. Each is recorded as an empty file in the user's cache directory. Throws if there is no such
 * directory.
 */
export function supportedCapabilities(machine: unknown): {
  has(capability: Capability): boolean;
  add(capability: Capability): void;
} {
  const folder = cacheFolder('supported');
  const everything = JSON.stringify([machine, versionOf(), bootId()]);
  const prefix = join(folder, createHash('sha256').update(everything).digest('hex').slice(0, 32));
  return {
    has: (capability) => existsSync(`${prefix}-${capability}`),
    add(capability) {
      try {
        writeFileSync(`${prefix}-${capability}`, '');
        for (const file of readdirSync(folder).map((name) => join(folder, name)))
          if (statSync(file).mtimeMs < Date.now() - KEPT_MS) rmSync(file);
      } catch {
        // Without the record, the trial is merely repeated.
      }
    },
  };
}
