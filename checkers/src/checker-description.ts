import type { History, Operation } from './history.ts';
import type { Level } from './transactions/levels.ts';

/** What a checker tells about itself: which histories it understands, and when a command line chooses it. */
export interface CheckerDescription {
  /** Its name for `--model` and in messages, such as `set-full`. */
  readonly id: string;
  /** The operations that it understands, by name. Default: all. */
  readonly operations?: Signatures;
  /** Whether it also understands an operation of another name whose input is a list of steps, as in tests of transactions. */
  readonly takesSteps?: boolean;
  /** Finds operations that may have taken effect and are malformed in a way that `operations` cannot express. */
  readonly findMalformed?: (history: History) => Iterable<MalformedOperation>;
  /**
   * Which violations an operation that it does not understand may excuse. Default: those on the same key that were
   * not complete before the operation began. Use `same key` if later operations confirm a violation, and `all` if keys
   * depend on each other.
   */
  readonly excusable?: 'later on same key' | 'same key' | 'all';
  /** Whether a history suggests it, if the user names no checker. Default: never. */
  readonly suggestedBy?: (history: History) => boolean;
  /** Finds an operation that shows such a suggestion to be wrong. The history is then rejected. */
  readonly findUnsuitable?: (history: History) => MalformedOperation | undefined;
  /** The isolation level for a file, if the user names none. */
  readonly defaultLevel?: (history: History) => Level;
  /** Whether its objects are registers, so that `--initial` applies. Other objects have a fixed initial state. */
  readonly hasInitialValue?: boolean;
  /** What a read returns before any write, if a model has replaced the usual value. */
  readonly initial?: unknown;
  /** Whether a history that translates to one of registers is checked as that, even if the user names this checker. */
  readonly prefersRegisters?: boolean;
}

export type Signatures = Readonly<Record<string, Signature>>;

/** What a checker expects of the operations of one name. */
export interface Signature {
  readonly input?: Form;
  /** The output of a successful operation. */
  readonly output?: Form;
  /** Whether it returns nothing about the state, so that its success contradicts no other operation. */
  readonly isUpdate?: boolean | ((operation: Operation) => boolean);
}

/** A condition on the input or output of an operation, and a description for error messages. */
export interface Form {
  readonly matches: (value: unknown) => boolean;
  readonly description: string;
}

/** An operation whose input or output a checker does not understand. */
export interface MalformedOperation {
  readonly id: number;
  /** Whether the call or the return is malformed. */
  readonly at: 'call' | 'return';
  readonly expected: string;
  readonly found: unknown;
}

/** For {@link CheckerDescription.suggestedBy}: whether a history has all the operation names of one of these lists. */
export function having(...lists: readonly (readonly string[])[]): (history: History) => boolean {
  return (history) => lists.some((names) => names.every((name) => history.names.includes(name)));
}
