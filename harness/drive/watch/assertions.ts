/**
 * Reads the JSON lines that the Antithesis SDKs write, and records the assertions in them as properties. See
 * docs/how-to/assertions.md.
 */
import type { Recorder } from '../../record/recorder.ts';
import type { AssertionLine } from '../../runtime.ts';
import { printableLine } from '../../support/last-output.ts';
import type { Time, TimerHandle } from '../../time.ts';
import { ignoringFullDisk } from '../../record/full-disk.ts';
import { truncate } from '../../support/truncate.ts';

export interface Assertion {
  readonly message: string;
  /**
   * The kind of property. An assertion that code is unreachable becomes an `always` property that fails when the code
   * is reached. An assertion that code is reachable becomes a `sometimes` property.
   */
  readonly kind: 'always' | 'sometimes';
  /** Whether the assertion held, or undefined if the line only declares the assertion without evaluating it. */
  readonly holds?: boolean | undefined;
  readonly location?: string | undefined;
  /** The details that the program attached to this evaluation, as a JSON string. */
  readonly seen?: string | undefined;
}

const MAX_MESSAGE = 300;
const MAX_DETAILS = 600;

/**
 * Parses one line of output from an Antithesis SDK, and returns the assertion that it contains. Returns `'setup'` if
 * the line announces that testing may begin, and undefined for any other valid line, which Labrys ignores. Throws a
 * descriptive error if the line cannot be parsed.
 */
export function parseLine(text: string): Assertion | 'setup' | undefined {
  // If a file is truncated while a program is still writing to it, the gap is filled with NUL bytes.
  const line = text.replaceAll('\0', '').trim();
  if (line === '') return undefined;
  const { antithesis_assert: found, antithesis_setup: setup } = Object(parseJson(line)) as Record<
    string,
    unknown
  >;
  if (setup !== undefined) return 'setup';
  if (found === undefined) return undefined;
  const fields = Object(found) as Record<string, unknown>;
  const { id, message = id, assert_type: type, must_hit: mustHit, hit = true, condition, details } = fields;
  if (typeof message !== 'string') throw new Error('it has no `message`');
  if (type !== 'always' && type !== 'sometimes' && type !== 'reachability')
    throw new Error('its `assert_type` is not always, sometimes or reachability');
  const needed = {
    hit,
    ...(type === 'reachability' ? { must_hit: mustHit } : hit === true && { condition }),
  };
  for (const [name, value] of Object.entries(needed))
    if (typeof value !== 'boolean') throw new Error(`its \`${name}\` is not true or false`);
  const { file, begin_line: number } = Object(fields['location']) as Record<string, unknown>;
  const json = JSON.stringify(details ?? {});
  return {
    message: truncate(message, MAX_MESSAGE),
    kind: type === 'sometimes' || (type === 'reachability' && mustHit) ? 'sometimes' : 'always',
    // For reachability assertions, the SDKs disagree on the value of `condition`, so `must_hit` is used instead.
    holds: hit ? ((type === 'reachability' ? mustHit : condition) as boolean) : undefined,
    location:
      typeof file === 'string' && file !== ''
        ? `${file.slice(-MAX_MESSAGE)}${typeof number === 'number' ? `:${number}` : ''}`
        : undefined,
    seen: json === '{}' ? undefined : json.length > MAX_DETAILS ? `${json.slice(0, MAX_DETAILS)}…` : json,
  };
}

/**
 * Parses a line of JSON. The Python and C++ SDKs write values such as NaN and infinity, which JSON does not allow, so
 * these are converted to strings.
 */
function parseJson(line: string): unknown {
  const repaired = (): string =>
    line.replaceAll(/"(?:[^"\\]|\\.)*"|-?\b(nan|inf|infinity)\b/gi, (word, name) =>
      name ? `"${word}"` : word,
    );
  try {
    return JSON.parse(line);
  } catch {
    try {
      return JSON.parse(repaired());
    } catch {
      throw new Error('it is not JSON');
    }
  }
}

/**
 * Identical evaluations of an assertion within this interval are combined into one annotation, because a program may
 * report thousands of them per second.
 */
const BATCH_MS = 500;

interface Batch extends Assertion {
  readonly source: string;
  readonly since: number;
  count: number;
}

/** Parses lines of SDK output, and records the assertions in them as annotations in the history. */
export class AssertionRecorder {
  readonly #recorder: Recorder;
  readonly #time: Time;
  readonly #batches = new Map<string, Batch>();
  /** The assertions for which an annotation has already been recorded or queued. */
  readonly #known = new Set<string>();
  #problem: string | undefined;
  #timer: TimerHandle | undefined;
  #hasBegun = false;
  /** Whether a program has signaled that testing may begin. */
  isSetUp = false;

  constructor(recorder: Recorder, time: Time) {
    this.#recorder = recorder;
    this.#time = time;
  }

  readonly add = ({ source, text, isUnfinished }: AssertionLine): void => {
    let found;
    try {
      found = parseLine(text);
    } catch (error) {
      if (!isUnfinished || text.includes('antithesis_assert'))
        this.#problem ??= `${source} wrote a line that cannot be read, because ${(error as Error).message}: ${printableLine(text)}`;
    }
    if (found === 'setup') this.isSetUp = true;
    if (typeof found !== 'object') return;
    const name = `${found.kind} ${found.message}`;
    const isEvaluation = found.holds === true || (found.holds === false && found.kind === 'always');
    if (!isEvaluation && this.#known.has(name)) return;
    this.#known.add(name);
    const id = `${source} ${found.holds} ${name}`;
    const batch = this.#batches.get(id) ?? {
      ...found,
      source,
      since: this.#hasBegun ? this.#time.now() : 0,
      count: 0,
    };
    this.#batches.set(id, batch);
    batch.count++;
    if (this.#hasBegun) this.#timer ??= this.#time.after(BATCH_MS, () => this.#flush());
  };

  /**
   * Called when the load begins, which is also when the history's clock starts. Assertions that were reported earlier
   * are recorded at time 0.
   */
  begin(): void {
    this.#hasBegun = true;
    this.#flush();
  }

  /**
   * Records any assertions that are still queued. If a line of SDK output could not be parsed, the run cannot pass,
   * because that line may have been a failed assertion.
   */
  end(): void {
    this.#flush();
    this.#hasBegun = false;
    const reason = this.#problem;
    if (reason !== undefined)
      ignoringFullDisk(() =>
        this.#recorder.annotate('checked', 'assertions', {
          details: { reason, reasonKind: 'malformed operation', isSuspicious: true },
        }),
      );
  }

  #flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const { message, source, seen, ...details } of this.#batches.values())
      ignoringFullDisk(() =>
        this.#recorder.annotate('property', message, {
          nodes: [source],
          details: { ...details, source: 'assertion', seen: details.holds === false ? seen : undefined },
        }),
      );
    this.#batches.clear();
  }
}
