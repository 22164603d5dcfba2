import { expect, test } from 'vitest';
import { StoredVersions } from './stored-versions.ts';
import { isAfter } from './versions.ts';

test('a value counts at the replicas that have it, or a later one', () => {
  const versions = new StoredVersions<number>((a, b) => a > b);
  versions.addValue('x', 'a', 1);
  expect(versions.countReplicas('x', 'a')).toBe(0);
  expect(versions.countReplicas('x', 'b')).toBeUndefined();
  versions.add('x', 'n1', 'a', 1);
  versions.add('x', 'n2', 'b', 2);
  versions.add('x', 'n2', 'a', 1);
  versions.add('y', 'n3', 'a', 1);
  expect(versions.countReplicas('x', 'a')).toBe(2);
  expect(versions.countReplicas('x', 'b')).toBe(1);
  expect(versions.versionOf('x', 'b')).toBe(2);
});

test('a value that was written twice has no single version, and counts from the first one', () => {
  for (const order of [
    [1, 3],
    [3, 1],
  ]) {
    const versions = new StoredVersions<number>((a, b) => a > b);
    for (const version of order) versions.addValue('x', 'a', version);
    versions.add('x', 'n1', 'b', 2);
    expect(versions.versionOf('x', 'a')).toBeUndefined();
    expect(versions.countReplicas('x', 'a')).toBe(1);
  }
});

test('versions are compared element by element', () => {
  expect(isAfter([2, 'a'], [1, 'b'])).toBe(true);
  expect(isAfter([2, 'a'], [2, 'b'])).toBe(false);
  expect(isAfter([2, 'a'], [2, 'a'])).toBe(false);
  expect(isAfter([2, 'a'], [2])).toBe(true);
  expect(isAfter([2], [2, 'a'])).toBe(false);
});
