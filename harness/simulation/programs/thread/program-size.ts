/** Measures the state of a program, so that the driver can tell whether it keeps growing. */
import { stateSize } from '../../state-size.ts';
import { openDatagramSockets } from './datagrams.ts';
import { pendingTimers } from './event-loop.ts';
import { internalBinding, type Internal } from './internals.ts';
import { StrongRef } from './machine.ts';
import { openSockets } from './sockets.ts';

/** Capture the native functions now, because a program is not allowed to use them. */
const { Connection } = internalBinding('inspector');
const { dispatch, disconnect } = Connection.prototype;
const SIMULATION = import.meta.url.replace(/[^/]+$/, '');

/** For each script that the inspector has named, whether it belongs to the program rather than to a library. */
const isOwnScript = new Map<string, boolean>();
const isOwnCode = new WeakMap<object, boolean>();

/**
 * Returns the size in bytes of what the program can reach from its timers and sockets, including the data that it has
 * queued for them. The closures of libraries are left out, because following them all would take seconds.
 */
export function programSize(): number {
  let reply: Internal;
  const connection = new Connection((text: string) => {
    const { method, params, ...rest } = JSON.parse(text);
    if (method === undefined) reply = rest;
    else if (method === 'Debugger.scriptParsed') isOwnScript.set(params.scriptId, isOfProgram(params.url));
  });
  const post = (method: string, params: object = {}): object => {
    dispatch.call(connection, JSON.stringify({ id: 1, method, params }));
    if (reply.error) throw new Error(`${method}: ${reply.error.message}`);
    return reply.result;
  };
  const isNodeCode = (code: object, scriptId: () => string | undefined): boolean => {
    if (isOwnCode.has(code)) return isOwnCode.get(code) as boolean;
    const id = scriptId();
    if (id !== undefined && !isOwnScript.has(id)) {
      isOwnScript.set(id, false);
      // The debugger names all scripts when it is enabled.
      post('Debugger.enable');
      post('Debugger.disable');
    }
    const isOwn = isOwnScript.get(id ?? '') ?? false;
    isOwnCode.set(code, isOwn);
    return isOwn;
  };
  // Real weak references let go of their targets. The two global objects change when Node loads a part of its library,
  // which a reused thread has already done.
  const isIgnored = (object: object): boolean =>
    object instanceof StrongRef || object === process || object === globalThis;
  try {
    const roots = [...pendingTimers(), ...openSockets(), ...openDatagramSockets()];
    return stateSize(roots, { post, isNodeCode, isIgnored });
  } finally {
    disconnect.call(connection);
  }
}

const isOfProgram = (url: string): boolean =>
  url !== '' && !url.startsWith('node:') && !url.startsWith(SIMULATION) && !url.includes('/node_modules/');
