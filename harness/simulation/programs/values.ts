/** Serializes the values and errors that are passed between the harness and the clients' program. */
import { ExpectedError } from '../../errors.ts';

/**
 * A serialized value, in the form of an array that is appended to a message. The array is `[]` for undefined, `[value]`
 * for a JSON value, and `[bytes]` with V8's serialization for anything else.
 */
type Packed = readonly unknown[];

const v8 = () => process.getBuiltinModule('node:v8');

function isJson(value: unknown, depth = 0): boolean {
  if (typeof value !== 'object')
    return typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);
  if (value === null) return true;
  const isPlain = Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
  return isPlain && depth < 20 && Object.values(value).every((part) => isJson(part, depth + 1));
}

export function pack(value: unknown): Packed {
  if (value === undefined) return [];
  if (isJson(value)) return [value];
  try {
    return [v8().serialize(value)];
  } catch {
    // The value cannot be serialized, so send an empty object instead. This is not an error, because a client's write
    // operation may return anything, such as a library's response object that contains functions.
    return [{}];
  }
}

export const unpack = ([value]: Packed): unknown =>
  value instanceof Uint8Array ? v8().deserialize(value) : value;

/** The serialized form of an error, with only the fields that the driver reads. */
export interface PackedError {
  readonly name: string;
  readonly message: string;
  readonly stack?: string;
  readonly cause?: PackedError;
  readonly code?: unknown;
  readonly address?: unknown;
  readonly port?: unknown;
  readonly unexpected?: unknown;
}

export function packError(error: unknown, depth = 0): PackedError {
  if (!(error instanceof Error)) return { name: 'Error', message: String(error) };
  const { name, message, cause, code, address, port, unexpected } = error as Error &
    Omit<PackedError, 'cause'>;
  const details = Object.entries({ code, address, port, unexpected }).filter(([, value]) => isJson(value));
  return {
    name,
    message,
    ...Object.fromEntries(details),
    // Include the stack trace only for unexpected errors. The location of other errors is never shown, and formatting a
    // stack trace is slow.
    ...(depth === 0 && cause === undefined && name !== 'NotApplied' && { stack: error.stack }),
    ...(cause !== undefined && depth < 3 && { cause: packError(cause, depth + 1) }),
  };
}

export const unpackError = ({ message, cause, ...rest }: PackedError): Error =>
  Object.assign(new ExpectedError(message, cause && { cause: unpackError(cause) }), rest);
