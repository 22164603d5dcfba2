import { clientsOn, NotApplied, type Connection } from 'labrys';
import log from 'labrys/workloads/log';
import queue from 'labrys/workloads/queue';
import redelivery from 'labrys/workloads/redelivery';
import register from 'labrys/workloads/register';
import set from 'labrys/workloads/set';
import uniqueIds from 'labrys/workloads/unique-ids';
import { Stream, type Delivery } from './connection.ts';

/**
 * The maximum number of attempts at a compare-and-set, which is retried if another client writes first. If every
 * attempt fails, nothing was written.
 */
const MAX_ATTEMPTS = 8;

const open = ({ node, settings }: Connection): Stream => new Stream(node.address('client'), settings);

const on = clientsOn(open);

/** Stores each register as a subject whose last message holds the value, just as NATS' own key-value store does. */
const registerClient = on(register, (stream) => ({
  read: async ({ key, signal }) => (await stream.last(`register.${key}`, signal))?.value ?? null,
  write: async (call) => void (await stream.publish(`register.${call.key}`, call.value, call)),
  async cas({ key, value: [from, to], form, signal }) {
    const subject = `register.${key}`;
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const last = await stream.last(subject, signal);
      if (last?.value !== from) return false;
      if ((await stream.publish(subject, to, { form, signal }, last.number)) !== undefined) return true;
    }
    throw new NotApplied(`another client wrote first in each of ${MAX_ATTEMPTS} attempts`);
  },
}));

/** Stores each element of a set as a message. */
const setClient = on(set, (stream) => ({
  add: async (call) => void (await stream.publish(`set.${call.key}`, call.value, call)),
  read: ({ key, signal }) => stream.all(`set.${key}`, signal),
}));

const logClient = on(log, (stream) => ({
  append: async (call) => void (await stream.publish(`log.${call.key}`, call.value, call)),
  read: ({ key, signal }) => stream.all(`log.${key}`, signal),
}));

const queueClient = on(queue, (stream) => ({
  enqueue: async (call) => void (await stream.publish(`queue.${call.key}`, call.value, call)),
  dequeue: ({ key, signal }) => stream.take(`queue.${key}`, signal),
}));

/**
 * How long the server waits for an acknowledgement before it redelivers a message. The workload requires redelivery
 * within a time limit, and this value is well below that limit.
 */
const ACK_WAIT_MS = 1000;

const redeliveryClient = on(redelivery, (stream) => {
  let held: Delivery | null = null;
  const answer = async (value: number, text: '+ACK' | '-NAK', signal: AbortSignal): Promise<void> => {
    if (held?.value !== value) throw new NotApplied(`this client does not hold the message ${value}`);
    await stream.answer(held, text, signal);
  };
  return {
    enqueue: async (call) => void (await stream.publish(`queue.${call.key}`, call.value, call)),
    async receive({ key, signal }) {
      held = await stream.receive(`queue.${key}`, ACK_WAIT_MS, signal);
      return held?.value ?? null;
    },
    ack: ({ value, signal }) => answer(value, '+ACK', signal),
    nack: ({ value, signal }) => answer(value, '-NAK', signal),
  };
});

/** Uses the sequence numbers that the stream assigns to messages as unique ids. */
const uniqueIdsClient = on(uniqueIds, (stream) => ({
  generate: (call) => stream.publish('ids', '', call),
}));

export const clients = [registerClient, setClient, logClient, queueClient, redeliveryClient, uniqueIdsClient];
