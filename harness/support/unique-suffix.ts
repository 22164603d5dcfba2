import { randomBytes } from 'node:crypto';

/**
 * Returns ten random hexadecimal digits for the name of something temporary. A process ID would not be unique, because
 * the `local` runtime runs Labrys in a PID namespace, where it always has the same ID.
 */
export const uniqueSuffix = (): string => randomBytes(5).toString('hex');
