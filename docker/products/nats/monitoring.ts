import { deadline, type Node, type SystemContext } from 'labrys';
import { STREAM } from './connection.ts';

/**
 * The timeout for queries about a node's state. It is short so that a paused or partitioned node does not delay the
 * queries to the other nodes.
 */
export const REQUEST_TIMEOUT_MS = 1_000;

interface JetStreamState {
  readonly meta_cluster?: { readonly leader?: string };
  readonly account_details?: readonly {
    readonly stream_detail?: readonly {
      readonly name: string;
      readonly cluster?: { readonly leader?: string };
      readonly state?: { readonly messages: number; readonly last_seq: number };
    }[];
  }[];
}

/** Returns a node's view of the JetStream cluster and of the stream, and the state of its replica if it has one. */
export async function jetStreamOf(node: Node, context: SystemContext, stream = STREAM) {
  const state = await ask<JetStreamState>(node, 'jsz?accounts=true&streams=true', context);
  const streams = state.account_details?.flatMap(({ stream_detail = [] }) => stream_detail);
  const found = streams?.find(({ name }) => name === stream);
  return { ...state, stream: found?.cluster, replica: found?.state };
}

/** Sends a request to a server's monitoring port and returns the parsed response. */
export async function ask<T>(node: Node, path: string, { time, signal }: SystemContext): Promise<T> {
  using limit = deadline(time, REQUEST_TIMEOUT_MS, signal);
  const reply = await fetch(`http://${node.address('monitor')}/${path}`, { signal: limit.signal });
  return (await reply.json()) as T;
}
