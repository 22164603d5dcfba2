import { readMessageLog } from '../record/message-log.ts';

/**
 * The number of messages that the nodes of a run sent to each other, replies included. `undefined` if none were recorded. Only
 * searches the file, which can have a million events; `results/README.md` describes it.
 */
export function countMessages(folder: string): number | undefined {
  const content = readMessageLog(folder);
  // A simulated run has a line for each message, others have events. Inside a string, the quotes would be escaped.
  const count = ['{"from":"', '["sent",', '["answered",'].reduce(
    (sum, text) => sum + occurrences(content, text),
    0,
  );
  const [, omitted = 0] = /\n\{"omitted":(\d+)\}\n$/.exec(content.subarray(-40).toString()) ?? [];
  return count === 0 ? undefined : count + Number(omitted);
}

function occurrences(content: Buffer, text: string): number {
  let count = 0;
  for (let at = content.indexOf(text); at >= 0; at = content.indexOf(text, at + text.length)) count++;
  return count;
}
