import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitingFor } from '../../../support/waiting.ts';

const POLL_MS = 200;

/**
 * Waits until no other Labrys process on this machine is building the image, and keeps the others waiting until the result
 * is disposed. Two builds would give the image two different IDs, and everything that is based on it would be built again.
 *
 * The lock is an abstract Unix socket, which the kernel releases however its holder ends. Only Linux has such sockets, and
 * only there do tests run side by side. Elsewhere, or if the socket cannot be created, nothing is locked.
 *
 * @throws the reason of `signal` if it is aborted during the wait.
 */
export async function lockImage(image: string, signal: AbortSignal): Promise<Disposable> {
  if (process.platform !== 'linux') return new DisposableStack();
  const path = `\0labrys-image-${createHash('sha256').update(image).digest('hex')}`;
  for (;;) {
    const server = createServer((socket) => socket.destroy()).unref();
    try {
      await once(server.listen(path), 'listening');
      return { [Symbol.dispose]: () => void server.close() };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') return new DisposableStack();
    }
    using _ = waitingFor(`another test to build the image ${image}`);
    await sleep(POLL_MS);
    signal.throwIfAborted();
  }
}
