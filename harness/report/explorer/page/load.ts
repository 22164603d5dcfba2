import {
  columnNames,
  unpack,
  unpackValues,
  type Columns,
  type Packed,
  type Values,
} from '../pack-columns.ts';
import { unpackMessages, type PackedMessages } from '../pack-messages.ts';
import type { LogLine, Manifest, StateSeries } from '../manifest.ts';

/** A run's data in the browser. */
export interface Run extends Omit<Columns, keyof Values> {
  /** Unpacks the values on first use. */
  readonly values: () => Values;
  readonly manifest: Manifest;
  /** In microseconds. */
  readonly duration: number;
  readonly messages: PackedMessages;
  /** The longest time that a message took to arrive. A message in transit at a time was sent at most this earlier. */
  readonly longestDelay: number;
  /** In order of time. */
  readonly logLines: readonly LogLine[];
  /** Parses the states of the nodes on first use. */
  readonly states: () => readonly StateSeries[];
}

/** Unpacks the templates in `host` and removes them, because they take megabytes of memory. */
export async function load(host: HTMLElement): Promise<Run> {
  const template = (name: string): string => takeTemplate(host, name);
  // Not validated: `embed.ts` of the same version wrote the templates.
  const manifest = JSON.parse(template('manifest')) as Manifest;
  const packed = Object.fromEntries(
    await Promise.all(
      columnNames.map(async (name) => [name, await inflate(decode(template(name)))] as const),
    ),
  ) as unknown as Packed;
  const columns = unpack(packed, manifest.length);
  const messages = unpackMessages(await inflate(decode(template('messages'))), manifest.context.messageCount);
  const logLines = JSON.parse(
    new TextDecoder().decode(await inflate(decode(template('logs')))),
  ) as readonly LogLine[];
  const stateBytes = await inflate(decode(template('states')));
  let states: readonly StateSeries[] | undefined;
  const duration = Math.max(1, manifest.seconds * 1e6);
  const { end } = columns;
  for (let i = 0; i < end.length; i++) if ((end[i] as number) > duration) end[i] = duration;
  let unpackedValues: Values | undefined;
  const values = () => (unpackedValues ??= unpackValues(packed, columns.key));
  return {
    ...columns,
    manifest,
    duration,
    values,
    messages,
    longestDelay: longestDelayOf(messages),
    logLines,
    states: () => (states ??= JSON.parse(new TextDecoder().decode(stateBytes)) as readonly StateSeries[]),
  };
}

function longestDelayOf({ sent, arrived }: PackedMessages): number {
  let longest = 0;
  for (const [i, time] of arrived.entries())
    if (time !== Infinity) longest = Math.max(longest, time - (sent[i] as number));
  return longest;
}

function takeTemplate(host: HTMLElement, name: string): string {
  const element = host.querySelector(`template[name=${name}]`) as HTMLTemplateElement;
  const text = element.content.textContent ?? '';
  element.remove();
  return text;
}

async function inflate(bytes: Uint8Array<ArrayBuffer>): Promise<Uint8Array> {
  const { writable, readable } = new DecompressionStream('deflate-raw');
  const writer = writable.getWriter();
  const [inflated] = await Promise.all([
    new Response(readable).arrayBuffer(),
    writer.write(bytes),
    writer.close(),
  ]);
  return new Uint8Array(inflated);
}

/** Faster than `atob`, but missing in older browsers. */
const { fromBase64 } = Uint8Array as { fromBase64?: (base64: string) => Uint8Array<ArrayBuffer> };

function decode(base64: string): Uint8Array<ArrayBuffer> {
  if (fromBase64) return fromBase64.call(Uint8Array, base64);
  const text = atob(base64);
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}
