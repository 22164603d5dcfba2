import type { Result } from './result.ts';
import { marksNamed, type Mark } from './marks.ts';

/** See {@link Result.versions}. */
export function recordedVersions(marks: readonly Mark[]): Result['versions'] {
  const versions = marksNamed(marks, 'version').map(
    ({ nodes: [node = ''] = [], time, details: { release, version, since = time } }) => ({
      node,
      release,
      ...(version !== undefined && { version }),
      from: since / 1e9,
    }),
  );
  return versions.length === 0 ? undefined : versions.toSorted((a, b) => a.from - b.from);
}
