import type { Readable } from 'node:stream';

/**
 * Splits `host:port` into the options that `connect` from `node:net` expects. The host may contain colons, as IPv6
 * addresses do.
 */
export function parseAddress(address: string): { readonly host: string; readonly port: number } {
  const colon = address.lastIndexOf(':');
  return { host: address.slice(0, colon), port: Number(address.slice(colon + 1)) };
}

/**
 * Returns whether an IP address or a host name is an IPv6 address. Unlike `isIPv6` from `node:net`, it does not validate
 * the address, for which every process would spend about 15 ms on compiling a regular expression.
 */
export const isIPv6Host = (host: string): boolean => host.includes(':');

/** The maximum length of a line. A sender that exceeds it is disconnected before it can exhaust memory. */
const MAX_LINE_LENGTH = 32 << 20;

/**
 * Calls `onLine` for each complete line of a stream, and `tooLong` if a line exceeds 32 MiB. Returns a getter for the
 * current incomplete line.
 */
export function onLines(stream: Readable, onLine: (line: string) => void, tooLong: () => void): () => string {
  let parts: string[] = [];
  let length = 0;
  stream.setEncoding('utf8');
  stream.on('data', (chunk: string) => {
    let from = 0;
    for (let at = chunk.indexOf('\n'); at >= 0; at = chunk.indexOf('\n', from)) {
      parts.push(chunk.slice(from, at));
      const line = parts.join('');
      parts = [];
      length = 0;
      from = at + 1;
      onLine(line);
    }
    if (from === chunk.length) return;
    parts.push(chunk.slice(from));
    length += chunk.length - from;
    if (length > MAX_LINE_LENGTH) tooLong();
  });
  return () => parts.join('');
}
