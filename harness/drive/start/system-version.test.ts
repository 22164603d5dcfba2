import { expect, test } from 'vitest';
import { realTime } from '../../support/time-real.ts';
import type { DriveRequest } from '../request.ts';
import { systemVersion } from './system-version.ts';

/**
 * Calls `systemVersion` for a system that Labrys installs in the version `wanted`, and whose node reports the version
 * `reported`.
 */
const versionOf = (wanted: string, reported: string | undefined): Promise<string | undefined> =>
  systemVersion({
    system: {
      options: { version: { about: '', default: 'auto', install: () => undefined } },
      version: async () => reported,
    },
    settings: { options: { version: wanted } },
    cluster: { nodes: [{ name: 'n1' }] },
    time: realTime(),
    signal: new AbortController().signal,
  } as unknown as DriveRequest);

test.each([
  ['14.1', '14.1'],
  ['14', '14.23'],
  ['8.0.33', '8.0.33-log'],
  ['auto', '15.18'],
  ['auto', undefined],
])('accepts version=%s if the node reports %s', async (wanted, reported) => {
  expect(await versionOf(wanted, reported)).toBe(reported);
});

test.each([
  ['14.1', '14.12', 'n1 runs version 14.12'],
  ['3.5.30', '3.4.23', 'n1 runs version 3.4.23'],
  ['14.1', '14', 'n1 runs version 14'],
  ['14.1', undefined, 'n1 does not report its version'],
])('rejects version=%s if the node reports %s', async (wanted, reported, message) => {
  await expect(versionOf(wanted, reported)).rejects.toThrow(message);
});

/** Queries the version of a system in containers, of which only the second runs the program that has versions. */
const versionInContainers = (wanted: string): Promise<string | undefined> =>
  systemVersion({
    system: {
      options: { version: { about: '', default: 'auto', selectsImage: true } },
      version: async ({ name }: { name: string }) => (name === 'n2' ? '2.15.2' : undefined),
    },
    settings: { options: { version: wanted } },
    cluster: { nodes: ['n1', 'n2'].map((name) => ({ name, image: 'an-image' })) },
    time: realTime(),
    signal: new AbortController().signal,
  } as unknown as DriveRequest);

test('an image must contain the requested version, unless that version is only a name', async () => {
  await expect(versionInContainers('2.15.1')).rejects.toThrow('n2 runs version 2.15.2');
  expect(await versionInContainers('2.15')).toBe('2.15.2');
  expect(await versionInContainers('latest')).toBe('an-image');
});
