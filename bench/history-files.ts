/**
 * Writes large histories as files, for benchmarks that begin with reading one. The histories come from
 * `checkers/src/testing` with a fixed seed. Memory does not depend on their length, except for transactions.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Operation } from 'knossos-js';
import { registerHistory, type RegisterLoad } from '../checkers/src/testing/register-history.ts';
import { simulatedTransactions, type Simulation } from '../checkers/src/testing/transaction-history.ts';
import { endLine, invokeLine, jsonOf } from '../harness/record/lines.ts';
import { writeLines } from './write-lines.ts';

/** `history.jsonl` as the harness records it, with the nodes that clients are connected to. */
export async function writeJsonl(file: string, load: RegisterLoad): Promise<void> {
  await writeLines(file, registerLines(load));
}

function* registerLines(load: RegisterLoad): Generator<string> {
  let index = 0;
  for (const { isCall, time, process, node, f, outcome, key, value } of registerEvents(load)) {
    const line = isCall
      ? invokeLine(index++, time, process, node, f, key, jsonOf(value))
      : endLine(index++, time, process, outcome, f, key, jsonOf(value), undefined);
    yield line.trimEnd();
  }
}

/** A line of a run's `history.jsonl`. */
interface RunEvent {
  readonly time: number;
  readonly type: string;
  readonly name?: string;
  readonly what?: string;
  readonly process?: number;
  readonly key?: string;
  readonly value?: unknown;
}

/**
 * Repeats the history of a run of the workload `register` with other processes, keys and values, until it has at least this many
 * operations. Its faults occur in the first repetition, and its main phase ends in the last.
 */
export async function lengthenRun(folder: string, operations: number): Promise<void> {
  const file = join(folder, 'history.jsonl');
  const lines = readFileSync(file, 'utf8').trimEnd().split('\n');
  const events = lines.map((line) => JSON.parse(line) as RunEvent);
  await writeLines(file, repeatedLines(events, operations));
}

function* repeatedLines(events: readonly RunEvent[], operations: number): Generator<string> {
  const calls = events.filter(({ type }) => type === 'invoke').length;
  const parts = Math.ceil(operations / calls);
  const duration = (events.at(-1)?.time ?? 0) + 1;
  for (let part = 0, index = 0; part < parts; part++)
    for (const event of events) {
      const { type, name, what, process = 0, key, value } = event;
      const isOfEnd = name === 'phase' && what !== 'main';
      const time = part * duration + event.time;
      if (type !== 'mark') {
        const shifted = {
          process: part * calls + process,
          key: `${key}-${part}`,
          value: shift(value, part * calls),
        };
        yield JSON.stringify({ ...event, index: index++, time, ...shifted });
      } else if (part === (isOfEnd ? parts - 1 : 0)) yield JSON.stringify({ ...event, index: index++, time });
    }
}

const shift = (value: unknown, by: number): unknown =>
  typeof value === 'number'
    ? value + by
    : Array.isArray(value)
      ? value.map((part) => shift(part, by))
      : value;

/** The number of operations that are simulated. A longer history repeats them with other keys and values. */
const SIMULATED_MAX = 1_000_000;

interface RegisterEvent extends Pick<Operation, 'process' | 'f' | 'outcome' | 'input'> {
  readonly isCall: boolean;
  readonly time: number;
  readonly node: string;
  readonly key: number;
  readonly value: unknown;
}

function* registerEvents(load: RegisterLoad): Generator<RegisterEvent> {
  const operations = Math.min(load.operations, SIMULATED_MAX);
  const { history } = registerHistory({ ...load, operations });
  const events = [...inOrder([...history])].map(({ isCall, operation }): RegisterEvent => {
    const { process, f, key, callTime, returnTime, input, output, outcome } = operation;
    const [time, value] = isCall ? [callTime, input] : [returnTime, output];
    const node = `n${(process % 3) + 1}`;
    return { isCall, time: Math.round(time), process, node, f, outcome, key: Number(key ?? 0), input, value };
  });
  const lastTime = events.at(-1)?.time ?? 0;
  const keys = load.keys ?? 1;
  for (let part = 0; part * operations < load.operations; part++) {
    for (const event of events) {
      const time = part * (lastTime + 1) + event.time;
      yield {
        ...event,
        time,
        key: part * keys + event.key,
        input: shift(event.input, part * operations),
        value: shift(event.value, part * operations),
      };
    }
  }
}

function* inOrder<T extends Pick<Operation, 'call' | 'return'>>(
  operations: readonly T[],
): Generator<{ readonly isCall: boolean; readonly operation: T }> {
  const events: { readonly isCall: boolean; readonly operation: T }[] = [];
  for (const operation of operations) {
    events[operation.call] = { isCall: true, operation };
    if (Number.isFinite(operation.return)) events[operation.return] = { isCall: false, operation };
  }
  for (const event of events) if (event) yield event;
}

/** How other programs write an event of a register. `index` counts events, and `time` is in ns. */
const shapes = {
  /** Go prints every field of a struct. */
  go: ({ time, process, f, key, value = null }, type, index) =>
    JSON.stringify({ index, time, process, type, f, key, value }),
  /** Python's `json.dumps` with `time.time_ns()`, names of clients and keys, and a field of its own. */
  python: ({ time, process, f, key, value = null }, type) =>
    `{"time": ${1_790_000_000_000_000_000n + BigInt(time)}, "process": "client-${process}", "type": "${type}", "f": "${f}", "key": "k${key}", "value": ${JSON.stringify(value).replace(',', ', ')}, "attempt": 1}`,
  /** Jackson with `System.nanoTime()`, the names of threads, and null for every absent field. */
  java: ({ time, process, f, key, value = null }, type) =>
    JSON.stringify({
      process: `pool-1-thread-${process}`,
      type,
      f,
      key: `key-${key}`,
      value,
      error: null,
      time: 86_400e9 + time,
    }),
  /** Jackson's spaces, and fields of its own: an id, a small number, and a map. */
  extras: ({ time, process, f, key, value = null }, type, index) =>
    `{ "process" : ${process}, "type" : "${type}", "f" : "${f}", "key" : ${key}, "value" : ${JSON.stringify(value)}, "time" : ${time}, "id" : "request-${index}", "wait" : 1.5E-7, "meta" : { "try" : 1 } }`,
  /** Jepsen with `jepsen.independent`. */
  edn: (event, type, index) =>
    `{:index ${index}, :time ${event.time}, :type :${jepsenType(event, type)}, :process ${event.process}, :f :${event.f}, :value ${jepsenValue(event)}}`,
  /** The same in Jepsen's `history.txt`. */
  text: (event, type) => `${event.process}\t:${jepsenType(event, type)}\t:${event.f}\t${jepsenValue(event)}`,
  /** The same in `jepsen.log`. */
  log: (event, type): string =>
    `${new Date(1.79e12 + event.time / 1e6).toISOString().slice(0, -1).replace('T', ' ')}{GMT}\tINFO\t[jepsen worker ${event.process}] jepsen.print: ${event.process}\t:${jepsenType(event, type)}\t:${event.f}\t${jepsenValue(event)}`,
} satisfies Record<string, (event: RegisterEvent, type: string, index: number) => string>;

/** In Jepsen, a compare-and-set that is refused fails. */
const jepsenType = ({ value }: RegisterEvent, type: string): string => (value === false ? 'fail' : type);

/** Jepsen repeats the input of a write or a compare-and-set in its completion. */
const jepsenValue = ({ f, key, input, value }: RegisterEvent): string =>
  printEdn([key, (f === 'read' ? value : input) ?? null]);

export async function writeShape(
  file: string,
  load: RegisterLoad,
  shape: keyof typeof shapes,
): Promise<void> {
  let index = 0;
  await writeLines(
    file,
    registerEvents(load).map((event) =>
      shapes[shape](event, event.isCall ? 'invoke' : event.outcome, index++),
    ),
  );
}

/** The neutral format: one operation a line, in the order of their returns, as clients log them. */
export async function writeNeutral(file: string, load: RegisterLoad): Promise<void> {
  const { history } = registerHistory(load);
  const letters = { read: 'r', write: 'w', delete: 'w', cas: 'cas' } as const;
  await writeLines(
    file,
    [...history]
      .toSorted((a, b) => a.return - b.return || 0)
      .map(({ process: p, f, key: k, input, output, outcome: t, call: i, return: e }) =>
        JSON.stringify({
          p,
          f: letters[f],
          k,
          a: input ?? null,
          o: output ?? null,
          t,
          i,
          e: e === Infinity ? null : e,
        }),
      ),
  );
}

/** Porcupine's operations, as Go prints them one after another. */
export async function writePorcupine(file: string, load: RegisterLoad): Promise<void> {
  await writeLines(
    file,
    [...registerHistory(load).history].map(({ process, f, key, input, output, callTime, returnTime }) =>
      JSON.stringify({
        ClientId: process,
        Input: { Op: f === 'read' ? 'get' : 'put', Key: `k${key}`, Value: input ?? null },
        Call: Math.floor(callTime),
        Output: { Value: output ?? null },
        Return: Math.ceil(returnTime),
      }),
    ),
  );
}

/** `history.edn` as Jepsen writes it for tests of transactions. */
export async function writeJepsen(file: string, load: Simulation): Promise<void> {
  await writeLines(file, jepsenEvents(load));
}

/** The lines of {@link writeJepsen}. */
export function* jepsenEvents(load: Simulation): Generator<string> {
  const transactions = simulatedTransactions(load).map((row) => ({
    ...row,
    call: row.i,
    return: row.e ?? Infinity,
  }));
  let index = 0;
  for (const { isCall, operation } of inOrder(transactions)) {
    const steps = operation.ops.map(([f, key, value]) => {
      const name = f === 'a' ? 'append' : f;
      const shown = f === 'r' && (isCall || value === undefined) ? null : value;
      return `[:${name} ${key} ${printEdn(shown)}]`;
    });
    const type = isCall ? 'invoke' : operation.t;
    yield `{:index ${index}, :time ${40_000_000 + index * 20_011}, :type :${type}, :process ${operation.p}, :f :txn, :value [${steps.join(' ')}]}`;
    index++;
  }
}

function printEdn(value: unknown): string {
  return Array.isArray(value)
    ? `[${value.map(printEdn).join(' ')}]`
    : JSON.stringify(value).replace('null', 'nil');
}
