import type { Anomaly } from '../../checker.ts';
import type { History, Operation } from '../../history.ts';
import { canonical } from '../../history/values.ts';
import { print } from '../../linearizable/models/print.ts';
import { withElementStates } from '../../linearizable/possible-states.ts';
import { timeApart, atTime, keyPhrase, clientName, subject } from '../../phrases.ts';
import { NONE, type ElementRecords } from './element-records.ts';
import { anomaly } from '../../verdict-from.ts';
import { phrase, type Words } from '../../phrase.ts';

export type Kind = 'lost' | 'stale' | 'duplicated' | 'unexpected';

/** Builds the anomaly for one element, with an explanation and a minimal set of operations that proves it. */
export function explain(history: History, records: ElementRecords, element: number, kind: Kind): Anomaly {
  const { lastMissed, duplicatedIn, known } = records;
  const wrongReads = { lost: lastMissed, stale: lastMissed, duplicated: duplicatedIn, unexpected: known };
  const found = { ...describe(history, records, element, kind), impossible: wrongReads[kind][element] };
  return withElementStates(found, history, canonical(records.values[element] ?? null));
}

function describe(history: History, records: ElementRecords, element: number, kind: Kind): Anomaly {
  const value = print(records.values[element]);
  const row = (column: readonly number[]): number => column[element];
  const operation = (column: readonly number[]): Operation => history.operation(row(column));
  // If the element's presence was first proved by a read, also describe the outcome of its add. The user can then tell
  // whether the system lost an acknowledged write, or a write that it never acknowledged.
  const itsAdd = [NONE, row(records.known)].includes(row(records.add)) ? undefined : operation(records.add);
  const ofAdd = itsAdd ? describeAdd(itsAdd) : '';
  switch (kind) {
    case 'lost': {
      const known = operation(records.known);
      const missed = operation(records.lastMissed);
      const n = row(records.missesSinceFound);
      const reads = n === 1 ? 'the only later read did not return' : `none of the ${n} later reads returned`;
      if (row(records.lastFound) === NONE || row(records.lastFound) === known.id)
        return anomaly(
          'lost',
          [known, missed],
          `${subject(known)}’s ${describeEvidence(known, value)} completed${atTime(known.returnTime)}; ${reads} ${value}.${ofAdd}`,
        );
      const found = operation(records.lastFound);
      return anomaly(
        'lost',
        [known, found, missed],
        phrase`${value} was ${found.key === undefined ? 'there' : phrase`in${keyPhrase(found)}`}${atTime(found.callTime)}, when ${clientName(found)} read it; ${reads} it.${ofAdd}`,
      );
    }
    case 'stale': {
      const known = operation(records.known);
      const missed = operation(records.lastMissed);
      const ago = timeApart(missed.callTime - known.returnTime, 'earlier');
      const outcome =
        itsAdd?.outcome === 'ok' && itsAdd.return > missed.call
          ? ` Its ${itsAdd.f} was still in progress, and was acknowledged${atTime(itsAdd.returnTime)}.`
          : ofAdd;
      return anomaly(
        'stale',
        [known, missed, operation(records.lastFound)],
        phrase`${subject(missed)} read${keyPhrase(missed)}${atTime(missed.callTime)} and did not find ${value}, although ${clientName(known)}’s ${describeEvidence(known, value)} had completed ${ago}.${outcome}`,
      );
    }
    case 'duplicated': {
      const twice = operation(records.duplicatedIn);
      const adds = row(records.add) === NONE ? [] : [operation(records.add)];
      return anomaly(
        'duplicated',
        [...adds, twice],
        phrase`${describeRead(twice)} ${row(records.copies)} copies of ${value}.`,
      );
    }
    case 'unexpected': {
      const first = operation(records.known);
      if (row(records.add) === NONE)
        return anomaly(
          'unexpected',
          [first],
          phrase`${describeRead(first)} ${value}, which no client had added.`,
        );
      const add = operation(records.add);
      const error = add.error === undefined ? '' : ` (${add.error})`;
      const why =
        add.outcome === 'fail'
          ? `although its add was rejected${error}`
          : `which was added only later${atTime(add.callTime)}`;
      return anomaly('unexpected', [add, first], phrase`${describeRead(first)} ${value}, ${why}.`);
    }
  }
}

/** Describes the operation that first proved that an element was in the set. */
function describeEvidence(known: Operation, value: string): string {
  if (known.f !== 'add')
    return `read${known.key === undefined ? '' : ` of${keyPhrase(known)}`}, which returned ${value},`;
  return known.key === undefined ? `add of ${value}` : `add of ${value} to${keyPhrase(known)}`;
}

function describeAdd({ f, outcome, error, returnTime }: Operation): string {
  const reason = error === undefined ? '' : ` (${error})`;
  if (outcome === 'ok') return ` Its ${f} was acknowledged${atTime(returnTime)}.`;
  return outcome === 'fail'
    ? ` Its ${f} was rejected${reason}.`
    : ` Its ${f} was never acknowledged: the outcome is unknown${reason}.`;
}

function describeRead(read: Operation): Words {
  return phrase`${subject(read)} read${keyPhrase(read)}${atTime(read.callTime)} and found`;
}
