/**
 * OpenSSL's random numbers do not come from the seed. So the bytes of a TLS connection differ between runs, and so do the lengths of
 * signatures and session tickets. The number of records does not, nor the length of a record with data. Only these may affect a run.
 * The format is that of RFC 8446, section 5.1.
 */

const HEADER_BYTES = 5;
const [FIRST_TYPE, HANDSHAKE, LAST_TYPE] = [20, 22, 23];
/** A handshake with its tickets has at most so many records in each direction, which count as {@link NOMINAL_BYTES} each. */
const HANDSHAKE_RECORDS = 12;
const NOMINAL_BYTES = 256;

/** The length of the record that begins with these bytes, with its header. Undefined if they begin none, or are too few to tell. */
export const recordLength = (bytes: Uint8Array): number | undefined =>
  bytes.length >= HEADER_BYTES &&
  (bytes[0] as number) >= FIRST_TYPE &&
  (bytes[0] as number) <= LAST_TYPE &&
  bytes[1] === 3
    ? HEADER_BYTES + 256 * (bytes[3] as number) + (bytes[4] as number)
    : undefined;

/** Whether a write begins with a whole ClientHello or ServerHello. */
export const beginsTls = (bytes: Uint8Array): boolean =>
  bytes[0] === HANDSHAKE &&
  (recordLength(bytes) ?? Infinity) <= bytes.length &&
  (bytes[HEADER_BYTES] === 1 || bytes[HEADER_BYTES] === 2);

export interface TlsRecord {
  readonly bytes: Uint8Array;
  /** The length in bytes that links and traces see. It is the same in each run. */
  readonly size: number;
}

/** Divides one direction of a TLS connection into records. To cut one would show nothing, because a part cannot be decrypted. */
export class TlsRecords {
  #count = 0;
  #incomplete: Uint8Array = new Uint8Array();

  /** Returns the records that these bytes complete. Bytes that are no record are returned as one. */
  add(written: Uint8Array): TlsRecord[] {
    const records: TlsRecord[] = [];
    let rest = this.#incomplete.length > 0 ? Buffer.concat([this.#incomplete, written]) : written;
    while (rest.length >= HEADER_BYTES) {
      const length = recordLength(rest) ?? rest.length;
      if (length > rest.length) break;
      const size = ++this.#count > HANDSHAKE_RECORDS ? length : NOMINAL_BYTES;
      records.push({ bytes: rest.subarray(0, length), size });
      rest = rest.subarray(length);
    }
    this.#incomplete = rest;
    return records;
  }
}
