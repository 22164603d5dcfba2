/**
 * The host's side of the `vm` runtime. The guest records the history, and this module saves the files it sends in the
 * run's directory.
 */
import { addAbortListener } from 'node:events';
import { appendFileSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import type { Key, Outcome } from 'knossos-js';
import { escapeControls } from 'knossos-js/results';
import { EnvironmentError, UsageError } from '../../errors.ts';
import type { Recorder } from '../../record/recorder.ts';
import type { Log } from '../../record/run-log.ts';
import { writeFailure } from '../../support/inspect-error.ts';
import { announceViolation, failureOf, annotateEnd, type Recorded, type Running } from '../record-history.ts';
import { watchHistory } from '../watch-history.ts';
import { writePart } from './mirror.ts';
import type { FilePart, GuestMessage } from './protocol.ts';
import { startGuest } from './start-guest.ts';
import { waitingFor } from '../../support/waiting.ts';
import { maskedJson } from '../../support/secrets.ts';

/**
 * Works like {@link recordHistory}, except that the nodes are gone when it returns. If the guest exits prematurely, the
 * history contains the events up to that point.
 *
 * @param keepsData whether to copy the nodes' data to the host. Copying is slow, and a replay can show the data at any
 * point of the run anyway.
 */
export async function recordInGuest(run: Running, keepsData: boolean): Promise<Recorded> {
  const history = new ArrivingHistory(join(run.store.logFolder, 'history.jsonl'));
  try {
    return await follow(run, history, keepsData);
  } catch (thrown) {
    const failed = failureOf(thrown, run);
    annotateEnd(history, failed.cutShort);
    return failed;
  }
}

async function follow(run: Running, history: ArrivingHistory, keepsData: boolean): Promise<Recorded> {
  const { prepared, store, observer, interrupts } = run;
  if (observer.beforeLoad)
    throw new UsageError(
      'the nodes in a virtual machine cannot be controlled from outside, because the run could not be replayed',
      {
        hint: 'Choose another runtime.',
      },
    );
  await using resources = new AsyncDisposableStack();
  const request = { keepsData, print: observer.print, onVersions: store.addVersions };
  const guest = await startGuest(prepared, request, resources, interrupts.stop);
  resources.use(addAbortListener(interrupts.stop, () => guest.terminal.write('\n')));

  // The host watches for violations unless the run must stop at the first one. In that case the guest checks the
  // history itself, so that it always stops at the same event.
  const time = { ...prepared.environment.time, now: () => history.now };
  const watched = { ...prepared, environment: { ...prepared.environment, time } };
  const watch = prepared.plan.stopOnViolation ? undefined : watchHistory(watched, history.recorder, store);
  let hasViolation = false;
  const { signal: ended } = resources.adopt(new AbortController(), (one) => one.abort());
  const runLog = new SharedLog(store);
  if (watch)
    void announceViolation({ ...run, store: { ...store, log: runLog.log } }, watch, {
      found: () => (hasViolation = true),
      stop: new AbortController(),
      ended,
    });

  const starting = resources.use(waitingFor('the nodes in the virtual machine to be ready'));
  for await (const line of guest.output(interrupts.abandon)) {
    const message = JSON.parse(line) as GuestMessage;
    if ('progress' in message) starting[Symbol.dispose]();
    if ('file' in message) {
      const bytes = save(store.logFolder, message.file);
      if (message.file.path === 'history.jsonl') history.add(message.file, bytes, watch?.recorder);
      if (message.file.path === 'run.log') runLog.overwritten(message.file);
    } else if ('print' in message) observer.print(escapeControls(message.print));
    else if ('progress' in message)
      observer.update?.({ ...message.progress, hasViolation: hasViolation || message.progress.hasViolation });
    else if ('version' in message) store.addVersions({ system: message.version });
    else if ('ended' in message) {
      runLog.end();
      return message.ended;
    }
  }
  throw await guest.failure();
}

function save(folder: string, part: FilePart): Buffer {
  try {
    return writePart(folder, part);
  } catch (cause) {
    throw new EnvironmentError(`${join(folder, part.path)} cannot be written: ${writeFailure(cause)}`, {
      cause,
      hint: 'Free some disk space, or choose another disk with --results.',
    });
  }
}

/**
 * Lets the host add its own lines to `run.log`, although updates from the guest keep overwriting the end of that file.
 * The host's lines are appended again after each update, so that the log still shows a violation even if a nightly run
 * is killed.
 */
class SharedLog {
  readonly #store: Running['store'];
  readonly #own: Parameters<Log>[0][] = [];
  #guestBytes = 0;

  constructor(store: Running['store']) {
    this.#store = store;
  }

  readonly log: Log = (line) => {
    this.#own.push(line);
    this.#store.log(line);
  };

  overwritten({ end }: FilePart): void {
    this.#guestBytes = end;
    this.#own.forEach(this.#store.log);
  }

  /**
   * Removes the host's lines from the log, because they depend on the host's speed and would differ between replays.
   */
  end(): void {
    truncateSync(join(this.#store.logFolder, 'run.log'), this.#guestBytes);
  }
}

/** A line of `history.jsonl`. */
interface Event {
  readonly index: number;
  readonly time: number;
  readonly type: 'invoke' | 'mark' | Outcome;
  readonly process: number;
  readonly node: string;
  readonly f: string;
  readonly key?: Key;
  readonly value?: unknown;
  readonly session?: number;
}

/**
 * Follows the history as it arrives from the guest, and passes its operations to a recorder. If the guest exits
 * prematurely, this class can also append an annotation on the guest's behalf.
 */
class ArrivingHistory {
  readonly #path: string;
  #last = { index: -1, time: 0 };
  /**
   * The total length in bytes of the complete lines of `history.jsonl` received so far, and the incomplete line that
   * follows them.
   */
  #length = 0;
  #rest = Buffer.alloc(0);

  /** A recorder that stores nothing, and only returns the index that each event has in the guest. */
  readonly recorder: Recorder = {
    invoke: () => this.#last.index,
    end: () => this.#last.index,
    annotate: () => this.#last.index,
    annotations: [],
    close: () => {},
  };

  constructor(path: string) {
    this.#path = path;
  }

  /** The time of the last event. */
  get now(): number {
    return this.#last.time;
  }

  add({ at }: FilePart, bytes: Buffer, recorder: Recorder | undefined): void {
    const all = Buffer.concat([this.#rest, bytes.subarray(this.#length + this.#rest.length - at)]);
    const complete = all.lastIndexOf('\n') + 1;
    this.#length += complete;
    this.#rest = all.subarray(complete);
    for (const line of all.toString('utf8', 0, complete).split('\n').slice(0, -1)) {
      const event = JSON.parse(line) as Event;
      const { type, process, node, f, key, value, session } = (this.#last = event);
      if (type === 'invoke') recorder?.invoke(process, node, f, key, value, session);
      else if (type !== 'mark') recorder?.end(process, type, f, key, value, undefined, node);
    }
  }

  readonly annotate: Recorder['annotate'] = (...[name, what, extra]) => {
    const index = this.#last.index + 1;
    try {
      appendFileSync(this.#path, '');
      truncateSync(this.#path, this.#length);
      appendFileSync(
        this.#path,
        `${maskedJson(JSON.stringify({ index, time: this.now, type: 'mark', name, what, ...extra }))}\n`,
      );
    } catch {
      // Ignore the error if the disk is full. The verdict will still say why the run ended.
    }
    return index;
  };
}
