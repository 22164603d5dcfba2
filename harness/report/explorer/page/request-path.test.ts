import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { messageColumns } from '../columns.ts';
import { requestPath } from './request-path.ts';

interface Link {
  readonly client?: number;
  readonly cause?: number;
  readonly replyTo?: number;
}

/**
 * Returns the indexes of the messages that belong to client 0's request between the times `from` and `to`. Message i is
 * sent at time i.
 */
function pathIn(links: readonly Link[], from: number, to: number): number[] {
  const column = (name: keyof Link) => Int32Array.from(links, (link) => link[name] ?? -1);
  const sent = Float64Array.from(links.keys());
  const columns = { sent, client: column('client'), cause: column('cause'), replyTo: column('replyTo') };
  return requestPath({ ...messageColumns(0), ...columns }, 0, from, to);
}

test('a path has the batch that the response waited for and late replies, and nothing of other clients', () => {
  const links = [
    { client: 0 },
    { cause: 0 },
    { client: 1 },
    { cause: 2 }, // the batch that the reply waited for
    { cause: 2 },
    { cause: 3, replyTo: 3 },
    { client: 1, cause: 5, replyTo: 2 },
    { client: 0, cause: 5, replyTo: 0 },
    { cause: 1, replyTo: 1 }, // a late reply
    { cause: 8 },
    { client: 0 }, // the client's next operation
  ];
  expect(pathIn(links, 0, 8)).toEqual([0, 1, 3, 5, 7, 8]);
});

test('a path equals the fixed points of its three rules', async () => {
  const link = fc.record({
    client: fc.integer({ min: -3, max: 1 }),
    cause: fc.nat(),
    replyTo: fc.option(fc.nat()),
  });
  await fc.assert(
    fc.property(
      fc.array(link, { maxLength: 25, size: 'max' }),
      fc.nat(5),
      fc.nat(25),
      (drawn, from, length) => {
        const links = drawn.map(({ client, cause, replyTo }, i) => ({
          client: Math.max(-1, client),
          cause: (cause % (i + 1)) - 1,
          replyTo: replyTo === null ? -1 : (replyTo % (i + 1)) - 1,
        }));
        const path = new Set<number>();
        const close = (rule: (one: Required<Link>, i: number) => boolean): void => {
          for (const _ of links)
            for (const [i, one] of [...links.entries()].toReversed())
              if (i >= from && rule(one, i)) path.add(i);
        };
        close(
          ({ client, cause, replyTo }, i) =>
            i < from + length &&
            (replyTo >= 0 ? path.has(replyTo) : client === 0 || (client < 0 && path.has(cause))),
        );
        close(
          ({ client }, i) =>
            client < 0 && [...path].some((j) => links[j]?.cause === i || links[j]?.replyTo === i),
        );
        close(({ replyTo }) => path.has(replyTo));
        expect(new Set(pathIn(links, from, from + length))).toEqual(path);
      },
    ),
  );
});
