import { printJson } from '../../exact-json.ts';
import type { Operations } from '../../history.ts';
import { Dictionary, TableBuilder } from '../builder.ts';
import { resized } from '../../tools/doubled.ts';
import { OUTCOMES } from '../table.ts';
import { keyOf } from '../values.ts';
import { Clients } from './clients.ts';
import { etcdSteps, isEtcdOperation, isEtcdRequest, type PorcupineOperation, type Step } from './etcd.ts';
import { eachJsonValue, type JsonValue } from './json-values.ts';
import type { ReadHistory } from './jsonl.ts';
import { MalformedHistory } from './malformed.ts';
import { eventsByPosition } from './neutral.ts';
import { LineScanner } from './line-scanner.ts';
import { hasShortLine, type Source } from './source.ts';

type Fields = Readonly<Record<string, unknown>>;

/**
 * Reads the operations that programs with Porcupine, such as etcd's robustness tests, print as JSON, one after another or in
 * an array:
 *
 * ```
 * {"ClientId": 0, "Input": {"Op": "put", "Key": "x", "Value": "1"}, "Call": 10, "Output": null, "Return": 20}
 * ```
 *
 * Porcupine's other form, a call and a return with the same `Id`, is read as well:
 *
 * ```
 * {"ClientId": 0, "Kind": false, "Value": {"Op": "put", "Key": "x", "Value": "1"}, "Id": 0}
 * {"ClientId": 0, "Kind": true, "Value": null, "Id": 0}
 * ```
 *
 * An operation on several keys becomes one for each, at the same time. Calls precede returns at the same time. Sorts the
 * events.
 */
export function readPorcupine<Ops extends Operations>(source: Source, file: string): ReadHistory<Ops> {
  return readLines<Ops>(source, file) ?? readValues<Ops>(source, file);
}

const FIELDS = ['ClientId', 'ClientID', 'Input', 'Call', 'Output', 'Return'];

/** Reads a file with a plain operation in each line, perhaps between two brackets. `undefined` for any other file. */
function readLines<Ops extends Operations>(source: Source, file: string): ReadHistory<Ops> | undefined {
  if (!hasShortLine(source)) return undefined;
  const steps = new Steps<Ops>();
  const lines = new LineScanner(source, file, 'json', FIELDS);
  /** The text of all lines without an operation. */
  let others = '';
  let isPlain = true;
  lines.eachLine(
    () => {
      if (!lines.scan(true)) return /^\[?\]?$/.test((others += lines.text().trim()));
      const { values: v } = lines;
      if (v[2] === undefined || isEtcdRequest(v[2])) return (isPlain = false);
      const where = { file, line: lines.line };
      const operation = operationOf(
        { ClientId: v[0], ClientID: v[1], Input: v[2], Call: v[3], Output: v[4], Return: v[5] },
        where,
      );
      if (steps.length === SAMPLE) steps.expect(1.05 * SAMPLE * lines.scale);
      steps.add(operation, stepOf(operation, where));
      return true;
    },
    () => false,
  );
  return isPlain && (others === '' || others === '[]') ? { ...steps.finish(file), marks: [] } : undefined;
}

function readValues<Ops extends Operations>(source: Source, file: string): ReadHistory<Ops> {
  const steps = new Steps<Ops>();
  const add = ({ value, line }: JsonValue): void => {
    const operation = operationOf(value, { file, line });
    steps.add(operation, stepOf(operation, { file, line }));
  };
  /** Events, and etcd's requests, can only be understood together. */
  const kept: JsonValue[] = [];
  const torn = eachJsonValue(source, file, (one) => {
    const first = (kept[0] ?? one).value as Fields;
    if (steps.length === 0 && (isEvent(first) || isEtcdRequest(first['Input']))) kept.push(one);
    else add(one);
  });
  const values = pairEvents(kept);
  const operations = values.map(({ value, line }) => operationOf(value, { file, line }));
  if (operations.every(({ Input }) => isEtcdRequest(Input))) {
    const malformed = operations.findIndex((operation) => !isEtcdOperation(operation));
    if (malformed >= 0)
      throw new MalformedHistory(
        { file, line: values[malformed]?.line ?? 1, column: 1 },
        'a request and a response of etcd’s robustness tests',
        printJson(operations[malformed]),
      );
    for (const [i, some] of etcdSteps(operations).entries())
      for (const step of some) steps.add(operations[i], step);
  } else values.forEach(add);
  return { ...steps.finish(file), marks: [], ...(torn && { torn }) };
}

/** The numbers that are kept of a step: the last one holds its name and its outcome. */
const [CLIENT, KEY, INPUT, OUTPUT, KIND, WIDTH] = [0, 1, 2, 3, 4, 5];

/** The number of lines from which the length of the file is estimated. */
const SAMPLE = 1000;

/** Keeps steps in 36 bytes each, until they can be sorted. */
class Steps<Ops extends Operations> {
  length = 0;
  readonly #builder = new TableBuilder<Ops>();
  readonly #clients = new Dictionary<string | number>();
  #rows = new Int32Array(1024 * WIDTH);
  /** `2r` is the call of row `r`, and `2r + 1` its return. */
  #times = new Float64Array(1024 * 2);
  /** Nanoseconds since 1970 exceed 2⁵³. They are counted from the first such call. */
  #origin: bigint | undefined;

  /** Makes room for `rows` steps in all. */
  expect(rows: number): void {
    const room = Math.max(this.length + 1, Math.ceil(rows));
    [this.#rows, this.#times] = [resized(this.#rows, room * WIDTH), resized(this.#times, room * 2)];
  }

  add({ ClientId, Call, Return }: PorcupineOperation, { f, key, input, output, outcome }: Step): void {
    const { keys, encoder, names } = this.#builder;
    if (2 * this.length === this.#times.length) this.expect(2 * this.length);
    const row = this.length++;
    const [rows, times] = [this.#rows, this.#times];
    rows[WIDTH * row + CLIENT] = this.#clients.indexOf(keyOf(ClientId));
    rows[WIDTH * row + KEY] = key === undefined ? -1 : keys.indexOf(keyOf(key));
    rows[WIDTH * row + INPUT] = encoder.encode(input);
    rows[WIDTH * row + OUTPUT] = encoder.encode(outcome === 'ok' ? output : undefined);
    rows[WIDTH * row + KIND] = 4 * names.indexOf(f) + OUTCOMES.indexOf(outcome);
    if (typeof Call === 'bigint' && this.#origin === undefined) {
      this.#origin = Call;
      for (let event = 0; event < 2 * row; event++) times[event] -= Number(Call);
    }
    times[2 * row] = Number(this.#origin ? BigInt(Call) - this.#origin : Call);
    times[2 * row + 1] = Number(this.#origin ? BigInt(Return) - this.#origin : Return);
  }

  finish(file: string): ReturnType<typeof Clients.prototype.finish<Ops>> {
    const [builder, rows, times, clients] = [this.#builder, this.#rows, this.#times, new Clients()];
    const events = eventsByPosition(times.subarray(0, 2 * this.length));
    const start = this.#origin ? times[events[0]] : 0;
    /** A client has one operation at a time. Others that it has at the same time count as those of further clients. */
    const lanes = this.#clients.entries.map((): number[] => []);
    builder.expect(this.length);
    for (let index = 0; index < events.length; index++) {
      const event = events[index];
      const [row, time] = [WIDTH * (event >> 1), times[event] - start];
      const f = rows[row + KIND] >> 2;
      let problem;
      if (event % 2 === 0) {
        const [ends, client] = [lanes[rows[row + CLIENT]], this.#clients.entries[rows[row + CLIENT]]];
        const free = ends.findIndex((end) => end < times[event]);
        const lane = free < 0 ? ends.length : free;
        ends[lane] = times[event + 1];
        // From here on, the row has its process instead.
        rows[row + CLIENT] = clients.numberOf(
          lane === 0 ? client : `${client}/${lane + 1}`,
          'invoke',
        ) as number;
        problem = builder.callOf(index, time, rows[row + CLIENT], f, rows[row + KEY], rows[row + INPUT], -1);
      } else if (times[event] < times[event - 1]) problem = 'one returns before its call';
      else
        problem = builder.endOf(
          index,
          time,
          rows[row + CLIENT],
          f,
          rows[row + KIND] & 3,
          rows[row + OUTPUT],
          -1,
        );
      if (problem !== undefined)
        throw new MalformedHistory(
          { file, line: 1, column: 1 },
          `operations (${clients.withNames(problem)})`,
        );
    }
    return clients.finish(builder.finish());
  }
}

const isEvent = (value: Fields): boolean => typeof value['Kind'] === 'boolean' && 'Id' in value;

/** Makes operations of calls and returns, whose order is their time. Operations are returned unchanged. */
function pairEvents(values: readonly JsonValue[]): readonly JsonValue[] {
  const events = values.map(({ value }) => (value ?? {}) as Fields);
  if (!events.every(isEvent)) return values;
  const returns = new Map(events.flatMap((event, i) => (event['Kind'] === true ? [[event['Id'], i]] : [])));
  return events.flatMap(({ ClientId, Kind, Value: Input, Id }, Call) => {
    if (Kind === true) return [];
    const Return = returns.get(Id) ?? events.length;
    const Output = Return === events.length ? { Error: 'no return' } : events[Return]?.['Value'];
    return { value: { ClientId, Input, Call, Output, Return }, line: values[Call].line, column: 1 };
  });
}

function operationOf(
  value: unknown,
  where: { readonly file: string; readonly line: number },
): PorcupineOperation {
  const { ClientId, ClientID, Input, Call, Output, Return } = (value ?? {}) as Fields;
  const isTime = (time: unknown): boolean => Number.isInteger(time) || typeof time === 'bigint';
  if (!isTime(Call) || !isTime(Return) || Input === undefined)
    throw new MalformedHistory(
      { ...where, column: 1 },
      'an operation with "Input", "Call", "Output" and "Return"',
      printJson(value),
    );
  return { ClientId: ClientId ?? ClientID ?? 0, Input, Call, Output, Return } as PorcupineOperation;
}

/** The numbers of operations in Porcupine's own model of a key-value store. */
const NUMBERED = ['get', 'put', 'append'];

/** An operation whose input and output have fields with usual names, in any case. */
function stepOf(
  { Input, Output }: PorcupineOperation,
  where: { readonly file: string; readonly line: number },
): Step {
  const name =
    fieldOf(Input, 'op') ??
    fieldOf(Input, 'type') ??
    fieldOf(Input, 'kind') ??
    fieldOf(Input, 'f') ??
    fieldOf(Input, 'method');
  const given = typeof name === 'number' ? NUMBERED[name] : name;
  if (typeof given !== 'string')
    throw new MalformedHistory(
      { ...where, column: 1 },
      'an "Input" that names its operation, such as {"Op": "put", "Key": "x", "Value": "1"}',
      printJson(Input),
    );
  const f = given.toLowerCase();
  const isRead = f === 'get' || f === 'read';
  const failed =
    fieldOf(Output, 'unknown') === true || Boolean(fieldOf(Output, 'err') ?? fieldOf(Output, 'error'));
  const isMissing = fieldOf(Output, 'exists') === false || fieldOf(Output, 'found') === false;
  const value = fieldOf(Input, 'value');
  return {
    f,
    key: fieldOf(Input, 'key'),
    // Go prints the unused value of a read as well.
    input: isRead ? undefined : f === 'put' || f === 'write' || f === 'set' ? (value ?? null) : value,
    output: isMissing
      ? null
      : typeof Output === 'object'
        ? (fieldOf(Output, 'value') ?? fieldOf(Output, 'ok') ?? null)
        : Output,
    // A read that failed shows nothing.
    outcome: failed ? (isRead ? 'fail' : 'info') : 'ok',
  };
}

/** The field with this name, which is in lower case, in any case. */
function fieldOf(fields: unknown, name: string): unknown {
  if (typeof fields !== 'object') return undefined;
  for (const own in fields)
    if (own.length === name.length && own.toLowerCase() === name) return (fields as Fields)[own];
  return undefined;
}
