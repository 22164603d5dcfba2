import { printJson } from '../../exact-json.ts';
import type { HistoryEvent, Operations } from '../../history.ts';
import { TableBuilder } from '../builder.ts';
import { add } from '../tabulate.ts';
import { keyOf } from '../values.ts';
import { Clients } from './clients.ts';
import { etcdSteps, isEtcdOperation, isEtcdRequest, type PorcupineOperation, type Step } from './etcd.ts';
import { jsonValues, type JsonValue } from './json-values.ts';
import type { ReadHistory } from './jsonl.ts';
import { MalformedHistory } from './malformed.ts';
import { RunClock } from './run-clock.ts';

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
export function readPorcupine<Ops extends Operations>(text: string, file: string): ReadHistory<Ops> {
  const { values: recorded, torn } = jsonValues(text, file);
  const values = pairEvents(recorded);
  const operations = values.map(({ value, line }) => operationOf(value, { file, line }));
  const areRequests = operations.every(({ Input }) => isEtcdRequest(Input));
  const malformed = areRequests ? operations.findIndex((operation) => !isEtcdOperation(operation)) : -1;
  if (malformed >= 0)
    throw new MalformedHistory(
      { file, line: values[malformed]?.line ?? 1, column: 1 },
      'a request and a response of etcd’s robustness tests',
      printJson(operations[malformed]),
    );
  const steps = areRequests
    ? etcdSteps(operations)
    : operations.map((operation, i) => [stepOf(operation, { file, line: values[i]?.line ?? 1 })]);
  const clients = new Clients();
  const clock = new RunClock();
  const lanes = new Map<unknown, (number | bigint)[]>();
  const events = operations
    .map((operation, i) => ({ ...operation, steps: steps[i] }))
    .toSorted((a, b) => compare(a.Call, b.Call))
    .flatMap(({ ClientId, Call, Return, steps: ofOperation }) =>
      ofOperation.flatMap(({ f, key, input, output, outcome }) => {
        // A client has one operation at a time. Others that it has at the same time count as those of further clients.
        const ends = lanes.get(ClientId) ?? [];
        lanes.set(ClientId, ends);
        const free = ends.findIndex((end) => end < Call);
        const lane = free < 0 ? ends.length : free;
        ends[lane] = Return;
        const process = clients.numberOf(lane === 0 ? ClientId : `${keyOf(ClientId)}/${lane + 1}`, 'invoke');
        const common = { process, f, ...(key !== undefined && { key: keyOf(key) }) };
        return [
          { at: Call, event: { ...common, type: 'invoke', value: input } },
          { at: Return, event: { ...common, type: outcome, ...(outcome === 'ok' && { value: output }) } },
        ];
      }),
    )
    .toSorted(
      (a, b) => compare(a.at, b.at) || Number(b.event.type === 'invoke') - Number(a.event.type === 'invoke'),
    );
  const builder = new TableBuilder<Ops>();
  for (const [index, { at, event }] of events.entries()) {
    const problem = add(builder, { ...event, index, time: clock.read(at) } as HistoryEvent<Ops>);
    if (problem !== undefined)
      throw new MalformedHistory({ file, line: 1, column: 1 }, `operations (${clients.withNames(problem)})`);
  }
  return { ...clients.finish(builder.finish()), marks: [], ...(torn && { torn }) };
}

const compare = (a: number | bigint, b: number | bigint): number => (a < b ? -1 : a > b ? 1 : 0);

/** Makes operations of calls and returns, whose order is their time. Operations are returned unchanged. */
function pairEvents(values: readonly JsonValue[]): readonly JsonValue[] {
  const events = values.map(({ value }) => (value ?? {}) as Fields);
  if (!events.every((event) => typeof event['Kind'] === 'boolean' && 'Id' in event)) return values;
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
  const { ClientId, ClientID, ...operation } = (value ?? {}) as Fields;
  const isTime = (time: unknown): boolean => Number.isInteger(time) || typeof time === 'bigint';
  if (!isTime(operation['Call']) || !isTime(operation['Return']) || !('Input' in operation))
    throw new MalformedHistory(
      { ...where, column: 1 },
      'an operation with "Input", "Call", "Output" and "Return"',
      printJson(value),
    );
  return { ...operation, ClientId: ClientId ?? ClientID ?? 0 } as unknown as PorcupineOperation;
}

/** The numbers of operations in Porcupine's own model of a key-value store. */
const NUMBERED = ['get', 'put', 'append'];

/** An operation whose input and output have fields with usual names, in any case. */
function stepOf(
  { Input, Output }: PorcupineOperation,
  where: { readonly file: string; readonly line: number },
): Step {
  const input = lowerCase(Input);
  const output = lowerCase(Output);
  const name = input['op'] ?? input['type'] ?? input['kind'] ?? input['f'] ?? input['method'];
  const f = typeof name === 'number' ? NUMBERED[name] : name;
  if (typeof f !== 'string')
    throw new MalformedHistory(
      { ...where, column: 1 },
      'an "Input" that names its operation, such as {"Op": "put", "Key": "x", "Value": "1"}',
      printJson(Input),
    );
  const isRead = /^(get|read)$/i.test(f);
  const failed = output['unknown'] === true || Boolean(output['err'] ?? output['error']);
  const isMissing = output['exists'] === false || output['found'] === false;
  return {
    f: f.toLowerCase(),
    key: input['key'],
    // Go prints the unused value of a read as well.
    ...(!isRead && { input: /^(put|write|set)$/i.test(f) ? (input['value'] ?? null) : input['value'] }),
    output: isMissing
      ? null
      : typeof Output === 'object'
        ? (output['value'] ?? output['ok'] ?? null)
        : Output,
    // A read that failed shows nothing.
    outcome: failed ? (isRead ? 'fail' : 'info') : 'ok',
  };
}

function lowerCase(fields: unknown): Fields {
  if (typeof fields !== 'object' || fields === null) return {};
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name.toLowerCase(), value]));
}
