import type { Anomaly } from '../../checker.ts';
import type { Guarantee } from '../../sessions/sessions.ts';
import { withoutReads } from './causal.ts';
import { causality, externalReads, wrote, type Causality } from './causality.ts';
import { counterexampleOf } from './counterexample.ts';
import { phenomena } from './phenomena.ts';
import { NOTHING, type PlainHistory, type Row } from './plain-history.ts';
import { precedenceOf, tryOrders } from './try-orders.ts';

/**
 * Checks by definition that the operations of an anomaly violate a session guarantee, without any inferred
 * order. Returns an error message, or `undefined` if they do.
 */
export function findSessionError(
  history: PlainHistory,
  anomaly: Anomaly,
  guarantee: Guarantee,
): string | undefined {
  const example = counterexampleOf(history, anomaly.operations);
  if (typeof example === 'string') return example;
  const part = { ...example, rows: example.rows.filter(({ outcome }) => outcome !== 'fail') };
  const causalOrder = causality(part);
  const isBroken =
    guarantee === 'PRAM'
      ? violatesPram(part.rows)
      : isViolated(guarantee, part.rows, causalOrder) ||
        (guarantee === 'writes follow reads' && part.rows.some((row) => causalOrder.before(row, row)));
  return isBroken ? undefined : `the operations do not violate ${anomaly.kind}`;
}

/**
 * Checks that an operation read a value that was never written, was written only by a failed operation, or
 * was written later by itself.
 */
export function findReadError(history: PlainHistory, anomaly: Anomaly): string | undefined {
  const part = counterexampleOf(history, anomaly.operations);
  if (typeof part === 'string') return part;
  const found = phenomena(part);
  return found.has('dirty write') || found.has('dirty read')
    ? undefined
    : `all values that the operations of the ${anomaly.kind} read had been written`;
}

/** Whether some process has no order of its own operations and all writes that respects all sessions. */
function violatesPram(rows: readonly Row[]): boolean {
  const precedes = precedenceOf('process', rows);
  return [...new Set(rows.map(({ process }) => process))].some(
    (process) =>
      tryOrders(
        rows.map((row) => (row.process === process ? row : withoutReads(row))),
        { precedes },
      ) === false,
  );
}

type ReadGuarantee = Exclude<Guarantee, 'PRAM'>;

function isViolated(guarantee: ReadGuarantee, rows: readonly Row[], causalOrder: Causality): boolean {
  return rows.some((reader) =>
    externalReads(reader).some(({ step: { key, value } }) => {
      const session = rows.filter((row) => causalOrder.session(row, reader));
      if (guarantee === 'monotonic reads' && isFlipFlop(session, key, value)) return true;
      return rows.some(
        (newer) =>
          wrote(newer, key) &&
          !wrote(newer, key, value) &&
          isOlder(key, value, newer, rows, causalOrder) &&
          knewOfWrite[guarantee](newer, reader, key, { rows, session, causalOrder, value }),
      );
    }),
  );
}

/**
 * The initial value is older than any other, and each process writes in order. No other order of writes is
 * certain.
 */
function isOlder(
  key: string,
  value: string,
  newer: Row,
  rows: readonly Row[],
  causalOrder: Causality,
): boolean {
  return value === NOTHING || rows.some((row) => wrote(row, key, value) && causalOrder.session(row, newer));
}

/** Whether the process had read the value, and then another one, before this read. */
function isFlipFlop(session: readonly Row[], key: string, value: string): boolean {
  const reads = session.flatMap((row) =>
    externalReads(row).flatMap(({ step }) => (step.key === key ? [step.value] : [])),
  );
  const first = reads.indexOf(value);
  return (
    value !== NOTHING &&
    first >= 0 &&
    reads.slice(first).some((other) => other !== value && other !== NOTHING)
  );
}

interface ReadContext {
  readonly rows: readonly Row[];
  /** The earlier operations of the reader's process. */
  readonly session: readonly Row[];
  readonly causalOrder: Causality;
  /** The value that the read returned. */
  readonly value: string;
}

/** Whether the reader's process knew of a newer write, for each guarantee. */
const knewOfWrite: Readonly<
  Record<ReadGuarantee, (newer: Row, reader: Row, key: string, context: ReadContext) => boolean>
> = {
  'read your writes': (newer, reader, _, { causalOrder }) => causalOrder.session(newer, reader),
  'monotonic reads': (newer, _, key, { rows, session, causalOrder }) =>
    withLater(newer, rows, causalOrder).some((later) =>
      session.some((row) =>
        externalReads(row).some(({ step }) => step.key === key && wrote(later, key, step.value)),
      ),
    ),
  'monotonic writes': (newer, reader, key, { rows, session, causalOrder }) =>
    withLater(newer, rows, causalOrder).some((later) =>
      [...session, reader].some((row) =>
        externalReads(row).some(({ step }) => step.key !== key && wrote(later, step.key, step.value)),
      ),
    ),
  // An operation read the newer write, or a later one of the same process, and the reader read a write that
  // causally follows.
  'writes follow reads': (newer, reader, key, context) => {
    const { rows, session, causalOrder, value } = context;
    const followers = rows.filter((row) =>
      withLater(newer, rows, causalOrder).some((later) => causalOrder.read(later, row)),
    );
    return rows.some(
      (last) =>
        followers.some((row) => row === last || causalOrder.before(row, last)) &&
        [...session, reader].some((row) =>
          externalReads(row).some(
            ({ step }) =>
              wrote(last, step.key, step.value) &&
              // A newer value that was read from the same key is a matter of monotonic reads.
              !(step.key === key && isOlder(key, value, last, rows, causalOrder)),
          ),
        ),
    );
  },
};

function withLater(newer: Row, rows: readonly Row[], causalOrder: Causality): readonly Row[] {
  return rows.filter((row) => row === newer || causalOrder.session(newer, row));
}
