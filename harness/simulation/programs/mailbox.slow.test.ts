import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Mailbox } from './mailbox.ts';

const json = fc.jsonValue().map((value): unknown => JSON.parse(JSON.stringify(value)));
const bytes = fc
  .tuple(fc.constantFrom(0, 1, 200, 70_000, 300_000), fc.integer({ min: 0, max: 255 }))
  .map(([length, byte]) => Buffer.alloc(length, byte));
const part = fc.oneof(json, bytes, fc.constantFrom('data', 'null', '', null), fc.string({ unit: 'binary' }));

test('messages arrive unchanged in both directions, also when the memory grows and no more words are remembered', async () => {
  const simulation = new Mailbox('simulation');
  const program = new Mailbox('program', simulation.memory);
  const pass = (messages: unknown[][]): void => {
    simulation.send(messages);
    program.send(program.receive(0) ?? []);
    expect(JSON.stringify(simulation.receive(0))).toBe(JSON.stringify(messages));
  };
  const anyMessages = fc.property(fc.array(fc.array(part, { maxLength: 4 }), { maxLength: 3 }), pass);
  await fc.assert(anyMessages, { numRuns: 50 });
  pass([Array.from({ length: 2400 }, (_, i) => `word ${i % 1200}`)]);
  await fc.assert(anyMessages, { numRuns: 50 });
});
