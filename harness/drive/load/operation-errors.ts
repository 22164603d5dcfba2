import type { CallDetails, CallEnding } from '../../client.ts';
import type { AnnotationNamed } from '../../record/annotations.ts';
import { kindOfError, soundsLikeDamage } from '../../support/error-kinds.ts';
import { isMistake, isNotApplied, isViolation, withCauses } from '../../support/inspect-error.ts';
import { MessageMap } from '../../support/message-map.ts';
import type { Time } from '../../time.ts';
import { explain, messageOf } from '../timeout.ts';
import { CONNECT } from '../ending/steady-state.ts';

/** A run is aborted if this many calls fail in the same way, and the system has had this long to start. */
const HOPELESS = { calls: 50, ns: 5e9 };
/** These limits are needed because messages may contain unique IDs. */
const MOST = { kinds: 500, lines: 5, hidden: 5000 };
/** Matches the codes with which Node and `fetch` report that a connection could not be opened or was lost. */
const CONNECTION_FAILURE = /^(ECONN|EPIPE$|ETIMEDOUT$|E(HOST|NET)UNREACH$|ENOTFOUND$|EAI_AGAIN$|UND_ERR_)/;

/** Returns how a call with this error has ended, unless the system expects it. Only classes decide that, and never words. */
export function endingOfError(error: unknown): CallEnding {
  const all = withCauses(error);
  if (isMistake(error) || all.some(({ name }) => name === 'Surprise')) return 'surprise';
  const isRefusal = isNotApplied(error) || all[0]?.['name'] === 'RoutineError';
  return isRefusal && !all.some(({ code, unexpected }) => unexpected || CONNECTION_FAILURE.test(String(code)))
    ? 'refusal'
    : 'outage';
}

/** An error that the history does not show, as the annotation that ends the run records it. */
type HiddenError = NonNullable<NonNullable<AnnotationNamed<'phase'>['details']>['hiddenErrors']>[number];

/** The errors of one operation whose messages differ only in numbers and ids. */
interface ErrorCount {
  readonly f: string;
  /** The first message of this kind. For a mistake in the user's code, it includes the source location. */
  readonly message: string;
  readonly isMistake: boolean;
  count: number;
}

/** Collects what the history cannot tell about errors, and notices a run that cannot succeed. */
export class OperationErrors {
  readonly #time: Pick<Time, 'now'>;
  readonly #began: number;
  /** The names of the operations that have ever succeeded. */
  readonly #working = new Set<string>();
  readonly #counts = new Map<string, ErrorCount>();
  readonly #unexpected = new MessageMap<true>();
  readonly #routine = new MessageMap<true>();
  readonly #hidden: HiddenError[] = [];
  readonly #violating = new MessageMap<true>();
  /** The messages of the surprises, each with the status of its response. */
  readonly #surprises = new MessageMap<{ status?: number | undefined }>();

  constructor(time: Pick<Time, 'now'>) {
    this.#time = time;
    this.#began = time.now();
  }

  succeeded(f: string): void {
    this.#working.add(f);
  }

  failed(f: string, error: unknown): void {
    const kind = `${f} ${kindOfError(messageOf(error))}`;
    const known = this.#counts.get(kind);
    if (known) known.count++;
    else if (this.#counts.size < MOST.kinds)
      this.#counts.set(kind, { f, message: explain(error), isMistake: isMistake(error), count: 1 });
  }

  /** Notes the class of an error that a client threw. `isFail` says whether the operation is recorded as `fail`. */
  classify(error: unknown, isFail: boolean): void {
    const [ending, message] = [endingOfError(error), messageOf(error)];
    const usual = ending === 'refusal' ? !isFail && this.#routine : isFail && this.#unexpected;
    const messages = isViolation(error) ? this.#violating : usual;
    if (messages) messages.set(message, true);
    if (ending === 'surprise') this.#addSurprise(message);
  }

  /** Notes that a client could not be opened. */
  notConnected(node: string, error: unknown): void {
    const [message, time] = [messageOf(error), this.#time.now()];
    if (endingOfError(error) === 'refusal' && !isViolation(error) && !soundsLikeDamage(message)) return;
    this.classify(error, true);
    this.#hide({ what: CONNECT, node, time, until: time, message });
  }

  /** Notes how a request of an operation has ended. `error` is the operation's own error, which the history shows. */
  ofRequest(
    operation: Pick<HiddenError, 'what' | 'time' | 'until'>,
    { node, ending, message, status }: CallDetails['requests'][number],
    error: string,
  ): void {
    if (message === undefined || (ending === 'refusal' && !soundsLikeDamage(message))) return;
    if (ending === 'surprise') this.#addSurprise(message, status);
    if (!error.startsWith(message)) this.#hide({ ...operation, node, message });
  }

  #addSurprise(message: string, status?: number): void {
    this.#surprises.set(message, {});
    const surprise = this.#surprises.get(message);
    if (surprise) surprise.status ??= status;
  }

  /** If there are too many errors, those in the middle of the run are dropped, because faults probably excuse them. */
  #hide(error: HiddenError): void {
    if (this.#hidden.push(error) > MOST.hidden) this.#hidden.splice(MOST.hidden / 4, MOST.hidden / 2);
  }

  /** Everything that has been noted, as details for the annotation that ends the run. */
  get classified() {
    const messagesIn = ({ entries }: MessageMap<true>): string[] => entries.map(([message]) => message);
    const unexpectedErrors = messagesIn(this.#unexpected);
    const [routineErrors, violatingErrors] = [messagesIn(this.#routine), messagesIn(this.#violating)];
    const surpriseErrors = this.#surprises.entries.map(([message, { status }]) => ({ message, status }));
    return {
      ...(unexpectedErrors.length > 0 && { unexpectedErrors }),
      ...(routineErrors.length > 0 && { routineErrors }),
      ...(this.#hidden.length > 0 && { hiddenErrors: this.#hidden }),
      ...(violatingErrors.length > 0 && { violatingErrors }),
      ...(surpriseErrors.length > 0 && { surpriseErrors }),
    };
  }

  /**
   * Returns why the run cannot succeed, if all calls of a method have had the same programming error, or if all operations
   * have failed in the same way. The second condition is ignored if `mayBeFault` is true.
   */
  hopeless(mayBeFault: boolean): string | undefined {
    const failing = [...this.#counts.values()].filter(({ f }) => !this.#working.has(f));
    const isOnlyKind = (one: ErrorCount): boolean =>
      !failing.some((other) => other !== one && other.f === one.f);
    const broken = failing.find((one) => one.isMistake && one.count >= HOPELESS.calls && isOnlyKind(one));
    if (broken)
      return `the first ${broken.count} calls of the client’s ${broken.f} all failed: ${broken.message}`;
    if (mayBeFault || this.#working.values().some((f) => f !== CONNECT)) return undefined;
    const failed = failing.reduce((sum, { count }) => sum + count, 0);
    const isEnough = failed >= HOPELESS.calls && this.#time.now() - this.#began >= HOPELESS.ns;
    if (!isEnough || !failing.every(isOnlyKind)) return undefined;
    return `the first ${failed} operations all failed: ${this.lines.join('; ')}`;
  }

  /**
   * The errors that a user can probably fix, most frequent first, in the form `174 × read: status 404`. They include
   * programming errors in client methods, such as a `TypeError`, and all errors of operations that never succeeded.
   */
  get lines(): readonly string[] {
    return [...this.#counts.values()]
      .filter((error) => error.isMistake || !this.#working.has(error.f))
      .toSorted((a, b) => b.count - a.count)
      .slice(0, MOST.lines)
      .map(({ f, count, message }) => `${count} × ${f}: ${message}`);
  }
}
