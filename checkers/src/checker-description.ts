import type { History, Operation } from './history.ts';
import type { Level } from './transactions/levels.ts';

/**
 * A checker's metadata. It says which histories the checker understands, and when the command line selects the checker
 * automatically.
 */
export interface CheckerDescription {
  /** The checker's name for `--model` and in messages, such as `set-full`. */
  readonly id: string;
  /** The operations that the checker understands, by name. By default, it accepts all operations. */
  readonly operations?: Signatures;
  /**
   * Whether the checker also accepts operations whose names are not listed in `operations`, provided that their input
   * is a list of transaction steps.
   */
  readonly takesSteps?: boolean;
  /**
   * Finds malformed operations, using rules that the signatures in `operations` cannot express. It skips failed
   * operations, because they had no effect.
   */
  readonly findMalformed?: (history: History) => Iterable<MalformedOperation>;
  /**
   * Which violations to suppress if the history contains an operation that the checker does not understand. Such an
   * operation might be the real cause of an apparent violation.
   *
   * By default, a violation is suppressed if it is on the operation's key and was not yet complete when the operation
   * began. `same key` suppresses every violation on that key, and is for checkers that rely on later operations to
   * confirm a violation. `all` suppresses every violation, and is for checkers whose keys depend on each other.
   */
  readonly excusable?: 'later on same key' | 'same key' | 'all';
  /**
   * Returns whether this checker is suitable for a history. If the user does not specify a checker, the result is used
   * to select one automatically. By default, the checker is never selected in this way.
   */
  readonly suggestedBy?: (history: History) => boolean;
  /**
   * Called if this checker was chosen automatically, to look for an operation that does not fit that choice. If there
   * is such an operation, the history is rejected.
   */
  readonly findUnsuitable?: (history: History) => MalformedOperation | undefined;
  /** Returns the isolation level to check for a history file if the user does not specify one. */
  readonly defaultLevel?: (history: History) => Level;
  /**
   * Whether the checked objects are registers, so that `--initial` applies. Other objects have a fixed initial state.
   */
  readonly hasInitialValue?: boolean;
  /** The value that a read returns before any write, if the model overrides the usual initial value. */
  readonly initial?: unknown;
  /**
   * Whether to translate the history into register operations if possible (for example, `get` into `read` and `put`
   * into `write`). The translation then happens even if the user asked for this checker by name.
   */
  readonly prefersRegisters?: boolean;
}

export type Signatures = Readonly<Record<string, Signature>>;

/** Describes what a checker expects as the input and output of one kind of operation, such as `read`. */
export interface Signature {
  readonly input?: Form;
  /** The form that the output of a successful operation must have. */
  readonly output?: Form;
  /**
   * Returns the values that the operation stores in the system or gets back from it. It is called only for operations
   * whose input and output have the expected forms. An operation is malformed if it returned a value of a form that no
   * operation stored, such as `"2"` where all stored values are numbers.
   */
  readonly values?: (operation: Operation) => readonly StoredValue[];
  /**
   * Whether the operation only changes the state and reveals nothing about it, like a plain write. The success of such
   * an operation cannot contradict any other operation.
   */
  readonly isUpdate?: boolean | ((operation: Operation) => boolean);
}

/**
 * A value that a client stored or got back, and its role in the operation.
 *
 * - `written` is stored as a whole, and `added` is stored as an element of a collection.
 * - `read` is the content of an object. It may be missing, or be a list of added values.
 * - `found` is exactly one stored value, such as a row that a select returned.
 */
export type StoredValue = readonly [role: 'written' | 'added' | 'read' | 'found', value: unknown];

/** A condition on the input or output of an operation, and a description for error messages. */
export interface Form {
  readonly matches: (value: unknown) => boolean;
  readonly description: string;
  /**
   * True if almost any text matches, although it may be an error message. A text is then malformed if other results of
   * the operation are not texts, and so is a text of several words if others are not. Digits and statuses such as
   * `OK` are exempt.
   */
  readonly isUniform?: true;
}

/** An operation whose input or output a checker does not understand. */
export interface MalformedOperation {
  readonly id: number;
  /** Where the problem is: in the operation's call (its input) or in its return (its output). */
  readonly at: 'call' | 'return';
  readonly expected: string;
  readonly found: unknown;
  /** Whether the only problem is that no operation stored a value of the form that this one returned. */
  readonly isUnlikeWritten?: true;
}

/**
 * Builds a predicate for {@link CheckerDescription.suggestedBy} from lists of operation names. For example,
 * `having(['add', 'read'], ['contains'])` accepts a history that has both `add` and `read`, or that has `contains`.
 */
export function having(...lists: readonly (readonly string[])[]): (history: History) => boolean {
  return (history) => lists.some((names) => names.every((name) => history.names.includes(name)));
}
