import { parseJson, printJson } from 'knossos-js/results';
import type { ShownOperation } from '../../record/result.ts';
import type { SequentialSpec } from './replay.ts';
import { formatKey, joinWords, plural, formatValue } from '../format.ts';

/**
 * The sequential specification of the object that these operations act on, guessed from the operations' names. `undefined` for
 * unknown objects, and for operations on several keys.
 */
export function sequentialSpecOf(operations: readonly ShownOperation[]): SequentialSpec | undefined {
  const names = new Set(operations.map(({ f }) => f));
  const keys = new Set(operations.map(({ key }) => key));
  if (keys.size !== 1) return undefined;
  if (subset(names, ['read', 'write', 'cas'])) return register(operations);
  if (subset(names, ['add', 'read']) && names.has('add'))
    return answers(operations).every((answer) => typeof answer === 'number')
      ? counter(operations)
      : membership(operations);
  if (subset(names, ['transact', 'outcome', 'settled'])) return transaction(operations);
  if (subset(names, ['propose', 'learned'])) return decision(operations);
  return undefined;
}

/**
 * Whether values were written by operations that are not shown. A counterexample of several reads omits their writes, and an
 * object is the balances of a bank.
 */
export function omitsWrites(operations: readonly ShownOperation[]): boolean {
  const areReads = operations.every(({ f }) => f === 'read');
  return areReads && (operations.length > 1 || typeof operations[0]?.output === 'object');
}

/** The unknown value of a register before the first write of the counterexample. */
const OLDER = 'older';

/** One register. A state is the value as JSON, or {@link OLDER}. */
function register(operations: readonly ShownOperation[]): SequentialSpec {
  const startsEmpty = operations.some(
    ({ f, output, outcome }) => f === 'read' && outcome === 'ok' && output === null,
  );
  const initial = startsEmpty ? 'null' : OLDER;
  return {
    subject: formatKey(operations[0]?.key) || 'the register',
    initial,
    changedBy: 'the next write',
    step(state, { f, input, output, outcome }) {
      if (f === 'write') return json(input);
      if (f === 'read') return outcome !== 'ok' || json(output) === state ? state : undefined;
      const [from, to] = Array.isArray(input) ? (input as unknown[]) : [];
      const matches = json(from) === state;
      if (outcome !== 'ok') return matches ? json(to) : state;
      if (output === false) return matches ? undefined : state;
      return matches ? json(to) : undefined;
    },
    formatStates: (states, limit) => alternatives(states.map(printed), limit),
  };
}

/** A counter that starts at 0. A state is the sum. */
function counter(operations: readonly ShownOperation[]): SequentialSpec {
  return {
    subject: formatKey(operations[0]?.key) || 'the counter',
    initial: '0',
    changedBy: 'the next add',
    step(state, { f, input, output, outcome }) {
      if (f === 'add') return typeof input === 'number' ? String(Number(state) + input) : undefined;
      return outcome !== 'ok' || String(output) === state ? state : undefined;
    },
    formatStates: alternatives,
  };
}

/**
 * One atomic commit. A state is `open`, `refused` (a node votes no, so only abort is possible), `commit` or `abort`. Any
 * operation that returns a decision may be the one that makes it.
 */
function transaction(operations: readonly ShownOperation[]): SequentialSpec {
  return {
    subject: formatKey(operations[0]?.key) || 'the transaction',
    initial: 'open',
    step(state, { f, input, output, outcome }) {
      const isRequest = f === 'transact';
      const refused = isRequest && Array.isArray(input) && input[1] !== null;
      const now = refused && state === 'open' ? 'refused' : state;
      if (outcome !== 'ok') return now;
      const [decision, written] = isRequest
        ? [output, undefined]
        : Array.isArray(output)
          ? (output as unknown[])
          : [];
      if (decision === 'commit')
        return written !== null && (now === 'open' || now === 'commit') ? 'commit' : undefined;
      if (typeof written === 'number') return undefined;
      return decision === 'abort' ? (now === 'commit' ? undefined : 'abort') : now;
    },
    formatStates: (states, limit) =>
      states.includes('open')
        ? 'commit or abort'
        : alternatives(
            states.map((state) => (state === 'refused' ? 'an abort' : state)),
            limit,
          ),
  };
}

/** One consensus instance. A state is `open`, or the decided value as JSON. */
function decision(operations: readonly ShownOperation[]): SequentialSpec {
  return {
    subject: formatKey(operations[0]?.key) || 'the decision',
    initial: 'open',
    step(state, { output, outcome }) {
      if (outcome !== 'ok' || output === null || output === undefined) return state;
      return state === 'open' || state === json(output) ? json(output) : undefined;
    },
    formatStates: alternatives,
  };
}

/** The responses of all reads. */
function answers(operations: readonly ShownOperation[]): unknown[] {
  return operations.filter(({ f, outcome }) => f === 'read' && outcome === 'ok').map(({ output }) => output);
}

/** A set, reduced to the elements that the counterexample adds. A state is the sorted list of those present. */
function membership(operations: readonly ShownOperation[]): SequentialSpec {
  const added = new Set(operations.filter(({ f }) => f === 'add').map(({ input }) => json(input)));
  const one = added.size === 1 ? formatValue(parseJson([...added][0] as string), 24) : undefined;
  return {
    subject: one === undefined ? 'the set' : `element ${one}`,
    initial: '[]',
    step(state, { f, input, output, outcome }) {
      const elements = JSON.parse(state) as string[];
      if (f === 'add') return JSON.stringify([...new Set([...elements, json(input)])].toSorted());
      if (outcome !== 'ok' || !Array.isArray(output)) return state;
      const present = (output as unknown[]).map(json).filter((element) => added.has(element));
      return JSON.stringify([...new Set(present)].toSorted()) === state ? state : undefined;
    },
    formatResponse({ f, output, outcome }) {
      if (f !== 'read' || outcome !== 'ok' || !Array.isArray(output) || one === undefined) return undefined;
      const isPresent = (output as unknown[]).some((element) => added.has(json(element)));
      return `${plural(output.length, 'element')}, ${isPresent ? 'with' : 'without'} ${one}`;
    },
    formatStates(states, limit) {
      const sets = states.map((state) => JSON.parse(state) as string[]);
      if (one !== undefined)
        return alternatives(
          sets.map((elements) => (elements.length > 0 ? 'present' : 'absent')),
          limit,
        );
      return alternatives(
        sets.map((elements) => formatValue(elements.map(parseJson))),
        limit,
      );
    },
  };
}

function printed(state: string): string {
  return state === OLDER ? OLDER : formatValue(parseJson(state), 24);
}

/** `only 15`, `14 or 15`, `one of 7 values`. */
function alternatives(states: readonly string[], limit: number): string {
  if (states.length === 1) return states[0] === OLDER ? 'an older value' : `only ${states[0]}`;
  const all = joinWords(states, 'or');
  return all.length <= limit ? all : `one of ${states.length} values`;
}

function json(content: unknown): string {
  return printJson(content ?? null);
}

function subset(names: ReadonlySet<string>, allowed: readonly string[]): boolean {
  return [...names].every((name) => allowed.includes(name));
}
