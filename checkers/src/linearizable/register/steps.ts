import type { History } from '../../history.ts';
import { FAIL, INFO, OK } from '../../history/outcome-codes.ts';
import type { RegisterAction } from '../../model.ts';
import {
  isScalar,
  canonical,
  decode,
  FALSE,
  FIRST_PAIR,
  NOTHING,
  NULL,
  sameCodes,
  TRUE,
  type Values,
} from '../../history/values.ts';

/**
 * The codes for the effect of an operation on a register. `SKIP` marks failed operations and reads that received no
 * response.
 */
export const SKIP = 0;
export const READ = 1;
export const WRITE = 2;
/** The codes for a compare-and-set that succeeded, one that was rejected, and one whose outcome is unknown. */
export const CAS_OK = 3;
export const CAS_REFUSED = 4;
export const CAS_UNKNOWN = 5;

/**
 * A history viewed as register operations, stored in arrays with one entry per operation. Values are represented by
 * integer codes, and equal codes mean equal values.
 */
export interface RegisterSteps {
  readonly length: number;
  readonly kind: Uint8Array;
  /** For a read, the value that it returned. For any other operation, the value that it wrote or would have written. */
  readonly value: Int32Array;
  /** The value that a compare-and-set expects. */
  readonly from: Int32Array;
  readonly initial: number;

  /** `swaps` is the total number of compare-and-sets, and `refused` is how many of them were rejected. */
  readonly swaps: number;
  readonly refused: number;
  readonly history: RegisterColumns;
}

/** The parts of a history that the algorithms for registers read. */
export type RegisterColumns = Pick<
  History,
  'length' | 'names' | 'keys' | 'values' | 'f' | 'key' | 'outcome' | 'call' | 'return' | 'input' | 'output'
>;

/** The steps of a history that has all its columns, so that its operations can be explained. */
export type HistorySteps = RegisterSteps & { readonly history: History };

export function registerSteps<Columns extends RegisterColumns>(
  history: Columns,
  actions: { readonly [f: string]: RegisterAction },
  initial: unknown,
): RegisterSteps & { readonly history: Columns } {
  const n = history.length;
  const codes = codesOf(history.values);
  const kind = new Uint8Array(n);
  const value = new Int32Array(n);
  const from = new Int32Array(n);
  const actionOfName = history.names.map((name) => codes.actionOf(actions[name]));
  const { f, outcome, input, output } = history;
  const canonicalCode = codes.canonicalCode;

  let swaps = 0;
  let refused = 0;
  for (let i = 0; i < n; i++) {
    const ended = outcome[i];
    const action = actionOfName[f[i]];
    if (ended === FAIL || action.kind === SKIP) continue;
    if (action.kind === READ) {
      if (ended !== OK) continue;
      kind[i] = READ;
      value[i] = canonicalCode ? canonicalCode(output[i]) : output[i];
      continue;
    }
    if (action.kind === WRITE) {
      kind[i] = WRITE;
      // A delete has no input, and is treated as a write of null.
      value[i] = input[i] === NOTHING ? NULL : canonicalCode ? canonicalCode(input[i]) : input[i];
      continue;
    }
    const isRefused = ended === OK && output[i] === FALSE;
    kind[i] = ended === INFO ? CAS_UNKNOWN : isRefused ? CAS_REFUSED : CAS_OK;
    const pair = action.pair ?? codes.pair(input[i]);
    from[i] = pair.from;
    value[i] = pair.to;
    swaps++;
    if (isRefused) refused++;
  }
  return {
    length: n,
    kind,
    value,
    from,
    initial: codes.code(initial),

    swaps,
    refused,
    history,
  };
}

/**
 * A cache of value codes, keyed by a history's array of values. Subsets of a history share that array and therefore the
 * cached codes, which helps because shrinking a counterexample examines many subsets.
 */
const CODES_BY_VALUES = new WeakMap<readonly unknown[], Codes>();

function codesOf(values: Values): Codes {
  let codes = CODES_BY_VALUES.get(values);
  if (!codes || codes.size !== values.length) CODES_BY_VALUES.set(values, (codes = new Codes(values)));
  return codes;
}

interface Pair {
  readonly from: number;
  readonly to: number;
}

interface Action {
  readonly kind: number;
  /** The operands of the compare-and-set, if they are the same for every operation, as they are for a mutex. */
  readonly pair?: Pair;
}

/**
 * Assigns codes to values that are nested in other values, such as the operands of a compare-and-set. A nested value
 * gets the same code as an equal value that appears on its own.
 */
class Codes {
  readonly canonicalCode: ((code: number) => number) | undefined;
  /**
   * The number of values that the history had when this object was created. It is used to detect a stale cache entry.
   */
  readonly size: number;
  readonly #values: Values;
  readonly #known = new Map<string, number>();
  #next: number;

  constructor(values: Values) {
    this.#values = values;
    this.size = values.length;
    this.#next = 2 ** 30 + values.length;
    // Ignore pairs of scalars, such as the operands of a compare-and-set, because equal pairs already have equal codes.
    this.canonicalCode = sameCodes(
      values.map((value) =>
        Array.isArray(value) && value.length === 2 && value.every(isScalar) ? null : value,
      ),
    )
      ? sameCodes(values)
      : undefined;
  }

  code(value: unknown): number {
    if (typeof value === 'number' && (value | 0) === value && Math.abs(value) < 2 ** 30) return value;
    if (value === undefined) return NOTHING;
    if (value === null || typeof value === 'boolean') return value === null ? NULL : value ? TRUE : FALSE;
    if (this.#known.size === 0) this.#addValues();
    const name = canonical(value);
    let code = this.#known.get(name);
    if (code === undefined) {
      code = this.#next++;
      this.#known.set(name, code);
    }
    return code;
  }

  /** Returns the codes of the expected value and the new value in the input of a compare-and-set. */
  pair(input: number): Pair {
    const operands = decode(input, this.#values);
    const [from, to] = Array.isArray(operands) ? (operands as readonly unknown[]) : [undefined, undefined];
    return { from: this.code(from), to: this.code(to) };
  }

  actionOf(action: RegisterAction | undefined): Action {
    if (action === undefined) return { kind: SKIP };
    if (action === 'read') return { kind: READ };
    if (action === 'write') return { kind: WRITE };
    if (action === 'cas') return { kind: CAS_OK };
    return { kind: CAS_OK, pair: { from: this.code(action[0]), to: this.code(action[1]) } };
  }

  #addValues(): void {
    for (const [place, value] of this.#values.entries()) {
      const name = canonical(value);
      if (!this.#known.has(name)) this.#known.set(name, 2 ** 30 + place);
    }
    const pairs = (this.#values.pairs?.length ?? 0) / 2;
    for (let code = FIRST_PAIR; code < FIRST_PAIR + pairs; code++)
      this.#known.set(canonical(decode(code, this.#values)), code);
  }
}
