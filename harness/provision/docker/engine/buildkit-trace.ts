/**
 * Returns the names of the steps that have begun and the output of commands, given a progress report in base64. The
 * report is a `StatusResponse` of BuildKit's control.proto.
 */
export function linesOfTrace(trace: string): readonly string[] {
  return fieldsOf(Buffer.from(trace, 'base64')).flatMap(([number, content]) => {
    const fields = new Map(number === 1 || number === 3 ? fieldsOf(content) : []);
    // Field 1 describes a step, with its name in field 3, and the times of its start and its end in fields 5 and 6.
    if (number === 1) return fields.has(5) && !fields.has(6) ? [String(fields.get(3))] : [];
    // Field 3 is a piece of output, with the text in field 4.
    return String(fields.get(4) ?? '').split('\n');
  });
}

/** Returns the numbers and contents of the strings and messages in a Protocol Buffers message. Integers are skipped. */
function fieldsOf(message: Buffer): readonly (readonly [number, Buffer])[] {
  let at = 0;
  const integer = (): number => {
    const byte = message[at++] ?? 0;
    return byte < 128 ? byte : byte - 128 + 128 * integer();
  };
  const fields: [number, Buffer][] = [];
  while (at < message.length) {
    const [tag, length] = [integer(), integer()];
    if (tag % 8 === 2) fields.push([tag >> 3, message.subarray(at, (at += length))]);
  }
  return fields;
}
