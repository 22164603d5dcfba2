import { expect, test } from 'vitest';
import { formatGtids, mergeGtids, parseGtids } from './gtids.ts';

test('a token has the last transaction of each server, whether it is executed or still being committed', () => {
  const executed = parseGtids('a-1:1-5:7,\nb-2:1-12');
  const owned = parseGtids('a-1:9#120:8#13,c-3:1#44');
  expect(formatGtids(mergeGtids(executed, owned))).toBe('a-1:1-9,b-2:1-12,c-3:1-1');
  expect(formatGtids(parseGtids(''))).toBe('');
});
