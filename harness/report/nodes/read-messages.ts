import { readMessageLog } from '../../record/message-log.ts';
import { traceMessages, type TracedMessage } from './message-trace.ts';
import { traceStates, type StateInterval } from './states.ts';

/**
 * Reads the messages of a run, in the order in which they were sent, and the states of its nodes. A simulated run
 * records complete messages, while real nodes report events from which the messages are reconstructed.
 */
export function readTrace(folder: string): {
  readonly messages: readonly TracedMessage[];
  readonly states: readonly StateInterval[];
} {
  const all = lines(readMessageLog(folder));
  const messages = [...all.filter(isMessage), ...traceMessages(all)].toSorted((a, b) => a.sent - b.sent);
  return { messages, states: traceStates(all) };
}

function isMessage(line: object): line is TracedMessage {
  const { from, to, name, sent } = line as Partial<TracedMessage>;
  return [from, to, name].every((part) => typeof part === 'string') && Number.isFinite(sent);
}

function lines(content: Buffer): readonly object[] {
  const all: object[] = [];
  // Read at most 256 MiB, because no run writes more than that.
  const length = Math.min(content.length, 2 ** 28);
  for (let start = 0, end = 0; start < length; start = end) {
    end = Math.min(content.indexOf(0x0a, start) + 1 || length, length);
    try {
      const found: unknown = JSON.parse(content.toString('utf8', start, end));
      if (typeof found === 'object' && found !== null) all.push(found);
    } catch {
      // Skip an incomplete line, so that the other messages can still be shown.
    }
  }
  return all;
}
