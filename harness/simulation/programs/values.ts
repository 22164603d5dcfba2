/** How the harness and the program with the clients pass values and errors to each other. */
import { ExpectedError } from '../../errors.ts';

/** A value at the end of a message: nothing for undefined, JSON, or the bytes of anything else. */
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
    // A write may return anything, such as the response of a library with its functions.
    return [{}];
  }
}

export const unpack = ([value]: Packed): unknown =>
  value instanceof Uint8Array ? v8().deserialize(value) : value;

/** What the driver reads of an error. */
export interface PackedError {
  readonly name: string;
  readonly message: string;
  readonly stack?: string;
  readonly cause?: PackedError;
  readonly code?: unknown;
  readonly address?: unknown;
  readonly port?: unknown;
}

export function packError(error: unknown, depth = 0): PackedError {
  if (!(error instanceof Error)) return { name: 'Error', message: String(error) };
  const { name, message, cause, code, address, port } = error as Error & Omit<PackedError, 'cause'>;
  const details = Object.entries({ code, address, port }).filter(([, value]) => isJson(value));
  return {
    name,
    message,
    ...Object.fromEntries(details),
    // Only a mistake is shown with its position, and formatting a stack takes long.
    ...(depth === 0 && cause === undefined && name !== 'NotApplied' && { stack: error.stack }),
    ...(cause !== undefined && depth < 3 && { cause: packError(cause, depth + 1) }),
  };
}

export const unpackError = ({ message, cause, ...rest }: PackedError): Error =>
  Object.assign(new ExpectedError(message, cause && { cause: unpackError(cause) }), rest);
