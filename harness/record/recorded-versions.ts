import type { Mark } from 'knossos-js';
import type { Result } from './result.ts';

/** See {@link Result.versions}. */
export function recordedVersions(marks: readonly Mark[]): Result['versions'] {
  const versions = marks
    .filter(({ name }) => name === 'version')
    .map(({ nodes: [node = ''] = [], time, details: { release, version, since = time } = {} }) => ({
      node,
      release: release === 'new' ? ('new' as const) : ('old' as const),
      ...(typeof version === 'string' && { version }),
      from: Number(since) / 1e9,
    }));
  return versions.length === 0 ? undefined : versions.toSorted((a, b) => a.from - b.from);
}
