import { Session } from 'node:inspector';
import { stateSize } from '../../simulation/state-size.ts';

let session: Session | undefined;

/** Estimates the size of a node's state in bytes. See {@link stateSize}. */
export function nodeSize(node: object): number {
  // A node that is a plain object keeps its state in the variables that surround its methods. Other closures lead to the
  // simulation.
  const start: unknown = Object.getOwnPropertyDescriptor(node, 'start')?.value;
  return stateSize([node], { post, isNodeCode: (code) => code === start });
}

function post(method: string, parameters: object): object | undefined {
  if (session === undefined) (session = new Session()).connect();
  const reply: { error?: Error | null; result?: object | undefined } = {};
  session.post(method, parameters, (error, result) => Object.assign(reply, { error, result }));
  if (reply.error) throw reply.error;
  return reply.result;
}
