import { decodeText } from '../history/format/decode-text.ts';
import type { Key } from '../history.ts';
import { OK, type Transactions, FAIL } from './columns.ts';
import { TransactionsBuilder } from './builder.ts';
import { LineScanner } from '../history/format/line-scanner.ts';

/**
 * Reads two text formats that isolation checkers share, both without times:
 *
 * ```
 * r(key,value,session,transaction)      Plume, dbcop and PolySI: one step a line, a session's transactions in order
 *
 * w 0 1                                 AWDIT: steps, ----- between transactions, ===== between sessions
 * -----
 * r 0 1
 * ```
 *
 * Registers are initially 0: a read of 0 is a read of the initial value unless 0 was written.
 */
export function readPlainTransactions(source: string | Uint8Array, file = 'history.txt'): Transactions {
  const format = /^\s*[rw]\(/.test(decodeText(source.slice(0, 4096))) ? PLUME : AWDIT;
  const lines = new LineScanner(source, file);
  const parse = (text: string): readonly string[] => {
    const content = text.trim();
    if (format === AWDIT && /^(-+|=+)$/.test(content)) return [content[0]];
    let at = 0;
    return format.parts.map((part) => {
      part.lastIndex = at;
      const [found] = part.exec(content) ?? [];
      if (found === undefined)
        throw lines.error(format.expected, content.slice(at), text.indexOf(content) + at + 1);
      at += found.length;
      return found;
    });
  };
  const transactions = new Map<string, { session: number; ok: true; steps: PlainStep[] }>();
  let [sessions, rules] = [0, 0];
  const torn = lines.eachLine(
    () => {
      const text = lines.text();
      if (text.trim() === '') return;
      const [f, , key, , value, , session = sessions, , transaction = rules] = parse(text);
      if (f === '-') rules++;
      else if (f === '=') sessions++;
      else {
        const id = `${Number(session)} ${Number(transaction)}`;
        if (!transactions.has(id)) transactions.set(id, { session: Number(session), ok: true, steps: [] });
        transactions
          .get(id)
          ?.steps.push({ writes: f === 'w', key: exactNumber(key), value: exactNumber(value) });
      }
    },
    () => lines.line > 1,
  );
  return { ...fromPlainSteps([...transactions.values()]), ...(torn && { torn }) };
}

/** The parts of a step, one after another, so that an error has a position. */
const PLUME = {
  expected: 'r(key,value,session,transaction) or w(…)',
  parts: [/[rw]/y, /\(/y, /\d+/y, /,/y, /\d+/y, /,/y, /\d+/y, /,/y, /\d+/y, /\)/y, /$/y],
};
const AWDIT = {
  expected: '"r key value", "w key value", ----- or =====',
  parts: [/[rw]/y, / /y, /\d+/y, / /y, /\d+/y, /$/y],
};

/** A number, or its digits as text if it exceeds the precision of a number, so that different values stay different. */
export function exactNumber(digits: string | bigint): number | string {
  return Number.isSafeInteger(Number(digits)) ? Number(digits) : String(digits);
}

export interface PlainStep {
  readonly writes: boolean;
  readonly key: Key;
  readonly value: number | string;
}

/** Transactions without times. A read of 0 is a read of the initial value unless 0 was written. */
export function fromPlainSteps(
  transactions: readonly {
    readonly session: number;
    readonly ok: boolean;
    readonly steps: readonly PlainStep[];
  }[],
): Transactions {
  const zeros = new Set(
    transactions.flatMap(({ steps }) =>
      steps.flatMap(({ writes, key, value }) => (writes && value === 0 ? key : [])),
    ),
  );
  const builder = new TransactionsBuilder();
  for (const [id, { session, ok, steps }] of transactions.entries()) {
    builder.begin(id, session, ok ? OK : FAIL);
    for (const { writes, key, value } of steps)
      if (writes) builder.write(key, value);
      else builder.read(key, value === 0 && !zeros.has(key) ? null : value);
  }
  return builder.finish();
}
