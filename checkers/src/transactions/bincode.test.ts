import { expect, test } from 'vitest';
import { readBincode } from './bincode.ts';
import { looksLikeTransactions, readTransactions } from './read-transactions.ts';
import { checkRwRegister } from './registers/rw-register.ts';

type Step = readonly [f: 'r' | 'w', key: number, value: number, success?: boolean];

/** Encodes a history like dbcop: sessions of transactions of steps. */
function bincode(sessions: readonly (readonly { steps: readonly Step[]; ok?: boolean }[])[]): Uint8Array {
  const bytes: number[] = [];
  const number = (value: number): void => {
    for (let i = 0; i < 8; i++) bytes.push(Math.floor(value / 256 ** i) % 256);
  };
  const text = (value: string): void => {
    number(value.length);
    bytes.push(...new TextEncoder().encode(value));
  };
  for (const planned of [0, sessions.length, 2, 3, 4]) number(planned);
  for (const label of ['made by a test', '2018-10-31T01:02:03Z', '2018-10-31T01:02:04Z']) text(label);
  number(sessions.length);
  for (const session of sessions) {
    number(session.length);
    for (const { steps, ok = true } of session) {
      number(steps.length);
      for (const [f, key, value, success = true] of steps) {
        bytes.push(f === 'w' ? 1 : 0);
        number(key);
        number(value);
        bytes.push(success ? 1 : 0);
      }
      bytes.push(ok ? 1 : 0);
    }
  }
  return Uint8Array.from(bytes);
}

const writeSkew = bincode([
  [
    {
      steps: [
        ['r', 0, 0],
        ['w', 1, 1],
      ],
    },
  ],
  [
    {
      steps: [
        ['r', 1, 0],
        ['w', 0, 2],
      ],
    },
  ],
]);

test('a binary history of dbcop or PolySI is detected and checked', () => {
  expect(looksLikeTransactions(writeSkew)).toBe(true);
  expect(checkRwRegister(readTransactions(writeSkew)).levels).toMatchObject({
    'snapshot isolation': 'proven',
    serializable: 'refuted',
  });
});

test('failed reads are ignored, but failed writes are kept', () => {
  const { outcome, kind } = readBincode(
    bincode([
      [
        {
          steps: [
            ['w', 0, 1],
            ['r', 0, 7, false],
          ],
          ok: false,
        },
      ],
      [{ steps: [['r', 0, 1]] }],
    ]),
  );
  expect([[...outcome], kind.length]).toEqual([[1, 0], 2]);
});

test('the error for a truncated or damaged file names the byte', () => {
  expect(() => readBincode(writeSkew.slice(0, -1), 'h')).toThrow(
    /^h:1:\d+: expected whether a transaction succeeded, found "the end of the file"$/,
  );
  const damaged = writeSkew.slice();
  damaged.fill(255, 118, 126);
  expect(() => readBincode(damaged, 'h')).toThrow(
    /^h:1:\d+: expected a number of .* that fits into the file/,
  );
});
