import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { packMessages, unpackMessages, type PackedMessages } from './pack-messages.ts';

test('unpacked messages equal the packed ones', () => {
  const message = fc.record({
    gap: fc.nat(5_000_000),
    took: fc.oneof(fc.constant(Infinity), fc.nat(10_000_000)),
    from: fc.nat(63),
    to: fc.nat(63),
    name: fc.nat(40),
    term: fc.integer({ min: -1, max: 1_000_000 }),
    client: fc.integer({ min: -1, max: 100_000 }),
    cause: fc.nat(),
    replyTo: fc.nat(),
  });
  fc.assert(
    fc.property(fc.array(message, { maxLength: 60 }), (all) => {
      let now = 0;
      const sent = Float64Array.from(all, ({ gap }) => (now += gap));
      const messages: PackedMessages = {
        sent,
        arrived: Float64Array.from(all, ({ took }, i) => (sent[i] as number) + took),
        from: Uint8Array.from(all, ({ from }) => from),
        to: Uint8Array.from(all, ({ to }) => to),
        name: Uint8Array.from(all, ({ name }) => name),
        term: Int32Array.from(all, ({ term }) => term),
        client: Int32Array.from(all, ({ client }) => client),
        cause: Int32Array.from(all, ({ cause }, i) => (cause % (i + 1)) - 1),
        replyTo: Int32Array.from(all, ({ replyTo }, i) => (replyTo % (i + 1)) - 1),
      };
      expect(unpackMessages(packMessages(messages), all.length)).toEqual(messages);
    }),
  );
});
