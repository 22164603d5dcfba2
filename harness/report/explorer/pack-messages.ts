import { VarintReader, VarintWriter } from './varint.ts';

/** Messages in the browser: one typed array for each field, in order of sending. */
export interface PackedMessages {
  /** Microseconds since the run began. */
  readonly sent: Float64Array;
  /** `Infinity` if it never arrived. */
  readonly arrived: Float64Array;
  /** Indices into the lists of {@link ExplorerContext}. That of a client is beyond the list of nodes. */
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  readonly name: Uint8Array;
  /** −1 if the message has none. */
  readonly term: Int32Array;
  /** The process number, −1 for a message between nodes. */
  readonly client: Int32Array;
  /** Indices of earlier messages, −1 for none. */
  readonly cause: Int32Array;
  readonly replyTo: Int32Array;
}

export function packMessages(messages: PackedMessages): Uint8Array {
  const writer = new VarintWriter();
  let before = 0;
  for (let i = 0; i < messages.sent.length; i++) {
    const sent = messages.sent[i] as number;
    const arrived = messages.arrived[i] as number;
    writer.natural(sent - before);
    before = sent;
    writer.natural(arrived === Infinity ? 0 : arrived - sent + 1);
    for (const column of ['from', 'to', 'name'] as const) writer.natural(messages[column][i] as number);
    for (const column of ['term', 'client'] as const)
      writer.natural(Math.max(0, (messages[column][i] as number) + 1));
    for (const earlier of [messages.cause[i], messages.replyTo[i]] as number[])
      writer.natural(earlier < 0 ? 0 : i - earlier);
  }
  return writer.bytes();
}

export function unpackMessages(bytes: Uint8Array, length: number): PackedMessages {
  const reader = new VarintReader(bytes);
  const messages: PackedMessages = {
    sent: new Float64Array(length),
    arrived: new Float64Array(length),
    from: new Uint8Array(length),
    to: new Uint8Array(length),
    name: new Uint8Array(length),
    term: new Int32Array(length),
    client: new Int32Array(length),
    cause: new Int32Array(length),
    replyTo: new Int32Array(length),
  };
  let sent = 0;
  for (let i = 0; i < length; i++) {
    messages.sent[i] = sent += reader.natural();
    const took = reader.natural();
    messages.arrived[i] = took === 0 ? Infinity : sent + took - 1;
    for (const column of ['from', 'to', 'name'] as const) messages[column][i] = reader.natural();
    for (const column of ['term', 'client'] as const) messages[column][i] = reader.natural() - 1;
    for (const column of ['cause', 'replyTo'] as const) messages[column][i] = i - (reader.natural() || i + 1);
  }
  return messages;
}
