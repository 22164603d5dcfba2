import { JetStreamApiError } from '@nats-io/jetstream';
import { NoRespondersError, TimeoutError } from '@nats-io/transport-node';
import { expect, test } from 'vitest';
import { hadNoReceiver, wasNotLast } from './connection.ts';

test('a request was not applied if the server says that nobody received it', () => {
  expect(hadNoReceiver(new NoRespondersError('$JS.API.CONSUMER.MSG.NEXT.s.c'))).toBe(true);
  expect(hadNoReceiver(new TimeoutError())).toBe(false);
  // If no server received the acknowledgment, the dequeue may still have had an effect. The message was already
  // delivered, and will not be redelivered for 30 s.
  expect(hadNoReceiver(new Error('it was not confirmed', { cause: new NoRespondersError('ack') }))).toBe(
    false,
  );
});

test('newer servers refuse a compare-and-set with either of two codes', () => {
  const refusals = [10071, 10164, 10059].map((err_code) =>
    wasNotLast(new JetStreamApiError({ code: 400, err_code, description: '' })),
  );
  expect(refusals).toEqual([true, true, false]);
});
