import { wholeOf } from './source.ts';

const decoder = new TextDecoder();
const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/**
 * Decodes a file, or a line of it. Bytes that are not UTF-8 become lone surrogates, U+DC80 to U+DCFF, as by
 * Python's `surrogateescape`, so that different bytes remain different.
 */
export function decodeText(source: string | Uint8Array, file = 'history', line = 1): string {
  if (typeof source === 'string') return source;
  wholeOf(source, file, line);
  const text = decoder.decode(source);
  return text.includes('\ufffd') ? decodeInvalid(source) : text;
}

/** A run of characters in UTF-8, without overlong forms, surrogates and code points above U+10FFFF (RFC 3629), or another byte. */
const CHARACTERS =
  /((?:[^\x80-\xff]|(?:[\xc2-\xdf]|\xe0[\xa0-\xbf]|\xed[\x80-\x9f]|(?:[\xe1-\xec\xee\xef]|\xf0[\x90-\xbf]|\xf4[\x80-\x8f]|[\xf1-\xf3][\x80-\xbf])[\x80-\xbf])[\x80-\xbf]){1,4096})|[^]/g;

/** Decodes text in which some bytes may not be UTF-8. Linear. */
function decodeInvalid(bytes: Uint8Array): string {
  const raw = new TextDecoder('utf-16le').decode(Uint16Array.from(bytes));
  return raw
    .replace(CHARACTERS, (_, run: string | undefined, at: number) =>
      run === undefined
        ? String.fromCharCode(0xdc00 | bytes[at])
        : strictDecoder.decode(bytes.subarray(at, at + run.length)),
    )
    .replace(/^\ufeff/, '');
}
