import { expect, test } from 'vitest';
import { formatGtids, mergeGtids, parseGtids } from './gtids.ts';

const [A, B, C] = [1, 2, 3].map((n) => `24559381-084e-11f2-8d7f-024c0000000${n}`);

test.each([',', ''])(
  'a token has the last transaction of each server, whether it is executed or still being committed (separator %j)',
  (separator) => {
    const executed = parseGtids(`${A}:1-5:7,\n${B}:1-12`);
    const owned = parseGtids(`${A}:9#120:8#13${separator}${C}:1#44`);
    expect(formatGtids(mergeGtids(executed, owned))).toBe(`${A}:1-9,${B}:1-12,${C}:1-1`);
    expect(formatGtids(parseGtids(''))).toBe('');
  },
);
