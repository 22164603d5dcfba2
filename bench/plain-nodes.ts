/**
 * Runs the nodes of `quorum-store` on plain Node, as a baseline for the simulation. A node restarts in the thread in
 * which it ran before. That is the cheapest possible restart, because Node's library stays compiled.
 */
import { subscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { cpSync, mkdtempSync } from 'node:fs';
import type { Server } from 'node:http';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parentPort, Worker } from 'node:worker_threads';

/** The environment variables of a node. */
export type NodeVariables = Readonly<Record<'DATA' | 'HOST' | 'PORT' | 'PEERS', string>>;

/** Starts or stops a node. A node that is being started has recovered when the promise resolves. */
export type Control = (action: 'start' | 'stop', variables: NodeVariables) => Promise<void>;

/** The latest HTTP server on each port. */
const servers = new Map<number, Server>();
subscribe('tracing:net.server.listen:asyncStart', (message) => {
  const { server, options } = message as { server: Server; options: { port: number } };
  servers.set(options.port, server);
});

/** Controls nodes that run in the calling thread. */
export const inThisThread: Control = async (action, variables) => {
  if (action === 'stop') return servers.get(Number(variables.PORT))?.close().closeAllConnections();
  // Each incarnation gets its own copy of the source files, so that it loads its own instances of the modules.
  const copy = mkdtempSync(resolve('node-'));
  cpSync(join(import.meta.dirname, 'quorum-store'), copy, { recursive: true });
  Object.assign(process.env, variables);
  await import(pathToFileURL(join(copy, 'server.mjs')).href);
};

/** Starts a thread, and returns a function that controls the nodes in it. */
export function inOwnThread(): Control {
  const worker = new Worker(import.meta.filename);
  worker.unref();
  return async (...message) => {
    worker.postMessage(message);
    await once(worker, 'message');
  };
}

parentPort?.on('message', (message: Parameters<Control>) => {
  void inThisThread(...message).then(() => parentPort?.postMessage(null));
});
