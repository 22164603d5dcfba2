/**
 * Compares `labrys check` with other checkers, from the file to the verdict. All check the same histories in turn, each
 * command in a process of its own. Prints the median of the processor time and the peak memory. A wrong verdict of Labrys
 * ends the program.
 *
 * node bench/compare.ts [rows] [--fptlin FILE] [--polylin FILE] [--porcupine FILE] [--awdit FILE] [--elle FILE] [--times N]
 *
 * Rows without another program are skipped. The options name these programs; docs/benchmarks.md tells how to build them. `rows` selects by name. Each tool reads
 * the history in its own format. The histories come from `checkers/src/testing` with fixed seeds. All operations returned,
 * because fptlin and PolyLin support nothing else.
 */
import { strict as assert } from 'node:assert';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import type { Operation } from 'knossos-js';
import { containerHistory, type ContainerLoad } from '../checkers/src/testing/container-history.ts';
import { objectHistory, type SimulatedObject } from '../checkers/src/testing/object-history.ts';
import { registerHistory } from '../checkers/src/testing/register-history.ts';
import { simulatedTransactions } from '../checkers/src/testing/transaction-history.ts';
import { jepsenEvents } from './history-files.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    fptlin: { type: 'string' },
    polylin: { type: 'string' },
    porcupine: { type: 'string' },
    awdit: { type: 'string' },
    elle: { type: 'string' },
    times: { type: 'string', default: '3' },
  },
});

type Tool = 'fptlin' | 'polylin' | 'porcupine' | 'awdit' | 'elle';

interface Row {
  readonly name: string;
  /** The options of `labrys check`, and the file that it reads. */
  readonly options: readonly string[];
  write(): string;
  /** The arguments of another tool before the file, the file, and what it prints if the history is valid. */
  readonly others: Partial<Record<Tool, { arguments?: readonly string[]; valid: RegExp; write(): string }>>;
}

type Operations = readonly Operation[];

/** `history.jsonl`. */
function jsonLines(operations: Operations): string {
  const lines: string[] = [];
  for (const { process, f, key, call, return: returned, input, output } of operations) {
    const common = { process, f, key };
    lines[call] = JSON.stringify({ index: call, time: call, type: 'invoke', ...common, value: input });
    lines[returned] = JSON.stringify({
      index: returned,
      time: returned,
      type: 'ok',
      ...common,
      value: output,
    });
  }
  return `${lines.join('\n')}\n`;
}

const FPTLIN = {
  queue: ['queue', 'ENQ', 'DEQ'],
  stack: ['stack', 'PUSH', 'POP'],
  'priority-queue': ['priorityqueue', 'INSERT', 'POLL'],
} as const;
const POLYLIN = {
  queue: ['queue', 'enq', 'deq'],
  stack: ['stack', 'push', 'pop'],
  'priority-queue': ['pqueue', 'insert', 'poll'],
} as const;

function container(load: Omit<ContainerLoad, 'seed'>): Row {
  const { kind, operations, clients, elements } = load;
  const all = [...containerHistory({ ...load, seed: 1 })] as Operations;
  // Both return the largest element of a priority queue first, and −1 if it is empty.
  const valueOf = ({ input, output }: Operation): number => {
    const element = input ?? output;
    return element === null
      ? -1
      : kind === 'priority-queue'
        ? 2 ** 30 - Number(element)
        : 1 + Number(element);
  };
  const fptlin = (): string =>
    all
      .map((one) => {
        const f = FPTLIN[kind][one.input === undefined ? 2 : 1];
        return `${one.process} ${one.call + 1} ${one.return + 1} ${f} ${valueOf(one)}\n`;
      })
      .join('');
  const polylin = (): string =>
    all
      .map((one) => {
        const f = POLYLIN[kind][one.input === undefined ? 2 : 1];
        return `${f} ${valueOf(one)} ${one.call + 1} ${one.return + 1}\n`;
      })
      .join('');
  return {
    name: `${kind}, ${operations.toLocaleString('en')} operations, ${clients} clients, ${elements ?? 'unique'} elements`,
    options: ['--model', kind],
    write: () => jsonLines(all),
    others: {
      // PolyLin requires unique elements, and fptlin needs much time for them.
      [elements === undefined ? 'polylin' : 'fptlin']: {
        valid: /^1/,
        write: () =>
          elements === undefined
            ? `# ${POLYLIN[kind][0]}\n${polylin()}`
            : `# ${FPTLIN[kind][0]}\n${fptlin()}`,
      },
    },
  };
}

/** A register that is only replaced: each operation returns the previous value. */
function readModifyWrite(operations: number): Row {
  let value = 0;
  const object: SimulatedObject = {
    ask: (turn, random) => ({ f: 'swap', input: turn === 0 ? 0 : Math.floor(random() * 10) }),
    answer: ({ input }) => {
      const before = value;
      value = input as number;
      return before;
    },
  };
  const all = [...objectHistory({ operations, clients: 5, seed: 1 }, object)] as Operations;
  const asCas = all.map(
    (one) =>
      ({
        ...one,
        f: 'cas',
        input: [one.output, one.input],
        output: true,
        call: one.call + 2,
        return: one.return + 2,
      }) as Operation,
  );
  const first = {
    ...asCas[0],
    process: 1000,
    f: 'write',
    input: 0,
    output: undefined,
    call: 0,
    return: 1,
  } as Operation;
  return {
    name: `read-modify-write register, ${operations.toLocaleString('en')} operations, 5 clients, 10 values`,
    options: ['--model', 'cas-register'],
    write: () => jsonLines([first, ...asCas]),
    others: {
      fptlin: {
        valid: /^1/,
        write: () =>
          `# rmw\n${all
            .map(
              (one) =>
                `${one.process} ${one.call + 1} ${one.return + 1} READ_MODIFY_WRITE ${String(one.output)} ${String(one.input)}\n`,
            )
            .join('')}`,
      },
    },
  };
}

/** A set with few elements. fptlin also checks whether an add or a remove changed it. */
function set(operations: number): Row {
  const members = new Set<number>();
  const object: SimulatedObject = {
    ask: (_, random) => ({
      f: ['add', 'remove', 'contains'][Math.floor(random() * 3)] as string,
      // In fptlin, 0 is an element of the initial set.
      input: 1 + Math.floor(random() * 10),
    }),
    answer: ({ f, input }) => {
      const element = input as number;
      if (f === 'contains') return members.has(element);
      return f === 'add' ? !members.has(element) && !!members.add(element) : members.delete(element);
    },
  };
  const all = [...objectHistory({ operations, clients: 5, seed: 1 }, object)] as Operations;
  const names: Readonly<Record<string, string>> = { add: 'INSERT', remove: 'REMOVE', contains: 'CONTAINS' };
  return {
    name: `set, ${operations.toLocaleString('en')} operations, 5 clients, 10 elements`,
    options: ['--model', 'set'],
    // An add of an existing element changes nothing, and so does a remove of a missing one.
    write: () => jsonLines(all.map((one) => (one.f === 'contains' ? one : { ...one, output: undefined }))),
    others: {
      fptlin: {
        valid: /^1/,
        write: () =>
          `# set\n${all
            .map(
              (one) =>
                `${one.process} ${one.call + 1} ${one.return + 1} ${names[one.f]} ${String(one.input)} ${Number(one.output)}\n`,
            )
            .join('')}`,
      },
    },
  };
}

function registers(operations: number, cas: boolean): Row {
  const all = [
    ...registerHistory({ operations, clients: 10, keys: 1000, cas, seed: 1 }).history,
  ] as Operations;
  return {
    name: `registers, ${operations.toLocaleString('en')} operations, 10 clients, 1,000 keys${cas ? ', compare-and-sets' : ''}`,
    options: ['--model', 'cas-register'],
    write: () => jsonLines(all),
    others: {
      porcupine: {
        valid: /^true/,
        write: () =>
          all
            .map(({ process, f, key, call, return: returned, input, output }) => {
              const [from, to] =
                f === 'cas' ? (input as number[]) : [0, (f === 'read' ? output : input) as number];
              return `${process} ${f} ${key} ${from ?? 0} ${to ?? 0} ${output === false ? 0 : 1} ${call} ${returned}\n`;
            })
            .join(''),
      },
    },
  };
}

/** The format that AWDIT shares with Plume. `labrys check` reads it, too. */
function transactions(count: number): Row {
  const write = (): string =>
    simulatedTransactions({ kind: 'register', transactions: count, clients: 10, seed: 1 })
      .flatMap(({ p, ops }, id) =>
        ops.map(([f, key, value]) => `${f}(${key},${Number(value ?? 0)},${p},${id})\n`),
      )
      .join('');
  return {
    name: `${count.toLocaleString('en')} transactions, 10 sessions, causal consistency`,
    options: ['--model', 'causal'],
    write,
    others: { awdit: { arguments: ['check', '-i', 'causal'], valid: /^Consistent/m, write } },
  };
}

/** Jepsen's `history.edn`. */
function jepsen(workload: 'list-append' | 'rw-register', count: number): Row {
  const kind = workload === 'list-append' ? 'append' : 'register';
  const load = { kind, transactions: count, clients: 20, readBeforeWrite: true, seed: 1 } as const;
  const write = (): string => [...jepsenEvents(load), ''].join('\n');
  return {
    name: `${count.toLocaleString('en')} transactions, 20 clients, ${workload}, strict serializability`,
    options: ['--model', workload],
    write,
    others: { elle: { arguments: [workload], valid: /^true$/m, write } },
  };
}

const few = { clients: 5, elements: 10 } as const;
const rows: readonly (() => Row)[] = [
  () => registers(100_000, false),
  () => registers(1_000_000, false),
  () => registers(1_000_000, true),
  () => container({ kind: 'queue', operations: 1_000_000, clients: 10 }),
  () => container({ kind: 'stack', operations: 100_000, clients: 10 }),
  () => container({ kind: 'priority-queue', operations: 1_000_000, clients: 10 }),
  () => container({ ...few, kind: 'queue', operations: 1000 }),
  () => container({ ...few, kind: 'queue', operations: 100_000 }),
  () => container({ ...few, kind: 'stack', operations: 43 }),
  () => container({ ...few, kind: 'stack', operations: 1000 }),
  () => container({ ...few, kind: 'priority-queue', operations: 100_000 }),
  () => readModifyWrite(1000),
  () => readModifyWrite(100_000),
  () => set(1000),
  () => set(100_000),
  () => transactions(1_000_000),
  () => jepsen('list-append', 100_000),
  () => jepsen('rw-register', 100_000),
];

const folder = mkdtempSync(join(tmpdir(), 'labrys-compare-'));

interface Usage {
  readonly seconds: number;
  readonly megabytes: number;
  readonly output: string;
}

/** Runs a command for at most a minute of processor time. */
function run(command: readonly string[]): Usage {
  const usage = join(folder, 'usage');
  const { stdout, stderr } = spawnSync(
    '/usr/bin/time',
    ['-q', '-o', usage, '-f', '%U %S %M', 'prlimit', '--cpu=60', ...command],
    { cwd: folder, encoding: 'utf8', maxBuffer: 2 ** 28 },
  );
  const [user = 0, system = 0, kilobytes = 0] = readFileSync(usage, 'utf8').trim().split(' ').map(Number);
  return { seconds: user + system, megabytes: kilobytes / 1000, output: stdout + stderr };
}

function describe(used: readonly Usage[], isRight: (output: string) => boolean): string {
  if (!used.every(({ output }) => isRight(output)))
    return `no verdict: ${used[0]?.output.trim().slice(0, 200)}`;
  const median = (of: (one: Usage) => number): number =>
    used.map(of).toSorted((a, b) => a - b)[used.length >> 1] as number;
  return `${median(({ seconds }) => seconds).toFixed(2)} s, ${median(({ megabytes }) => megabytes).toFixed(0)} MB`;
}

const labrys = [process.execPath, resolve(import.meta.dirname, '../harness/cli/bin.js'), 'check', '--quiet'];
try {
  for (const row of rows) {
    const { name, options, write, others } = row();
    if (!name.includes(positionals[0] ?? '')) continue;
    const file = join(folder, 'history');
    writeFileSync(file, write());
    const used: Usage[] = [];
    const tools = Object.entries(others).flatMap(
      ([tool, { arguments: before = [], valid, write: writeOther }]) => {
        const program = values[tool as Tool];
        if (program === undefined) return [];
        const path = join(folder, tool);
        writeFileSync(path, writeOther());
        return [{ tool, command: [resolve(program), ...before, path], valid, used: [] as Usage[] }];
      },
    );
    if (tools.length === 0) continue;
    for (let time = 0; time < Number(values.times); time++) {
      used.push(run([...labrys, file, ...options]));
      for (const other of tools) other.used.push(run(other.command));
    }
    assert(!used.some(({ output }) => output.includes('violat')), used[0]?.output);
    const ours = describe(used, (output) => /: pass$/m.test(output));
    const theirs = tools.map(
      (other) => `${other.tool} ${describe(other.used, (output) => other.valid.test(output))}`,
    );
    console.log(`${name}: labrys ${[ours, ...theirs].join('; ')}`);
  }
} finally {
  rmSync(folder, { recursive: true });
}
