import type { Anomaly, Checker, Extent, Verdict } from '../../checker.ts';
import { extent, passive } from '../../extent.ts';
import { histogram, quantiles } from '../../histogram.ts';
import type { History } from '../../history.ts';
import { rowsByKey } from '../../history/table.ts';
import { count } from '../../phrases.ts';
import { explain, type Kind } from './explain.ts';
import { NONE, trackElements, type ElementRecords } from './element-records.ts';
import { Examples, verdictFrom } from '../../verdict-from.ts';
import { defineChecker } from '../../define-checker.ts';
import { having } from '../../checker-description.ts';
import { PUT, READ_ALL } from '../../forms.ts';
import { FAIL, INFO, OK } from '../../history/outcome-codes.ts';
import { readWithInput } from '../../unlike-written.ts';

export interface SetFullOptions {
  /**
   * Whether a read may temporarily miss elements that were added before it began, as in an eventually consistent set.
   * The default is `false`, which makes this a violation.
   */
  readonly mayBeStale?: boolean;
}

/**
 * For each kind of anomaly, the checker explains this many of the elements that took longest to become permanently
 * visible or to be lost. It also explains one from each part of the history, and only counts the others.
 */
const SLOWEST_PER_KIND = 16;

/**
 * Tracks each element of a grow-only set or list. `add` or `append` adds one element, and `read` returns all of them.
 *
 * ```
 * add 1 ──ok     read {1}      read {}       read {}         lost: acknowledged, then missing for good
 * add 2 ──ok     read {}       read {2}                      stale: temporarily missing
 * add 3 ──?      read {3}                                    recovered: unknown outcome, but present
 * add 4 ──ok                                                 never read: no read followed
 *                read {5, 5}                                 duplicated, and unexpected if 5 was never added
 * ```
 *
 * The checker is based on Jepsen's set-full checker. An element becomes *known* when its add completes or a read
 * returns it, whichever happens first. It is *stable* from the start of the last read that missed it, provided that a
 * later read returned it. If it never reappears, it counts as lost from the last read that returned it.
 *
 * The verdict is `unknown` if acknowledged elements were never read because the last reads failed. This does not apply
 * if the context has `healedAt`, because a run then judges its final reads itself.
 */
export function setFull({ mayBeStale = false }: SetFullOptions = {}): Checker {
  return defineChecker({
    name: 'set-full',
    needsCoordination: !mayBeStale,
    operations: { add: PUT, remove: PUT, append: PUT, read: READ_ALL },
    excusable: 'same key',
    suggestedBy: having(['add']),
    findUnsuitable: readWithInput,
    bytesPerOperation: 100,
    check: (history, { healedAt }) => check(history, mayBeStale, healedAt),
  });
}

function check(history: History, mayBeStale: boolean, healedAt: number | undefined): Verdict {
  const tally = new Tally(history, mayBeStale, healedAt ?? -Infinity);
  const read = history.names.indexOf('read');
  for (const { rows } of rowsByKey(history)) {
    const lastRead = healedAt === undefined ? rows.findLast((row) => history.f[row] === read) : undefined;
    tally.add(trackElements(history, rows), lastRead === undefined ? -1 : history.call[lastRead]);
  }
  return tally.verdict();
}

interface ReportedElement {
  readonly kind: Kind;
  readonly element: number;
  readonly records: ElementRecords;
  readonly delay: number;
}

/** Accumulates the results of all the sets in a history. */
class Tally {
  readonly #history: History;
  readonly #mayBeStale: boolean;
  readonly #healedAt: number;
  readonly #removes: boolean;
  /**
   * How many elements are missing from the last read but may still reappear. This can happen if stale reads are allowed
   * and the last read began before the faults were healed.
   */
  #unsettled = 0;
  /**
   * How many acknowledged elements were never checked because clients tried to read the set afterward, but none of
   * those reads succeeded.
   */
  #unread = 0;
  /** The anomaly for the first acknowledged element that was found to be lost. */
  #firstLoss: Anomaly | undefined;
  readonly #counts = {
    elements: 0,
    found: 0,
    reads: 0,
    lost: 0,
    stale: 0,
    duplicated: 0,
    unexpected: 0,
    'never read': 0,
    recovered: 0,
  };
  /**
   * The totals for reporting the extent of a violation. `known` counts the elements that were proved to be in the set
   * and were checked by some read. `acknowledged` counts those of them whose add succeeded, and `lostAcknowledged` the
   * acknowledged ones that were lost.
   */
  readonly #judged = { known: 0, acknowledged: 0, lostAcknowledged: 0 };
  readonly #untilStable: number[] = [];
  readonly #untilLost: number[] = [];
  readonly #reported = new Map<Kind, ReportedElement[]>();
  readonly #examples: Examples;
  readonly #spread: ReportedElement[] = [];

  constructor(history: History, mayBeStale: boolean, healedAt: number) {
    this.#history = history;
    this.#examples = new Examples(history.length, 0);
    this.#healedAt = healedAt;
    this.#mayBeStale = mayBeStale;
    const remove = history.names.indexOf('remove');
    this.#removes = remove >= 0 && history.f.some((f, row) => f === remove && history.outcome[row] !== FAIL);
  }

  /**
   * Adds the elements of one set to the tally. `lastReadCall` is the index of the event at which the set's last read
   * began, whether or not that read succeeded.
   */
  add(records: ElementRecords, lastReadCall: number): void {
    const { add, known, lastFound, lastMissed, duplicatedIn } = records;
    const { outcome, call, callTime, return: returned } = this.#history;
    const counts = this.#counts;
    counts.reads += records.reads;
    counts.elements += records.count;
    for (let element = 0; element < records.count; element++) {
      const addId = add[element];
      const isFound = lastFound[element] !== NONE;
      const isKnown = known[element] !== NONE;
      const isMissed = lastMissed[element] !== NONE;
      if (isFound) counts.found++;
      if (isFound && addId !== NONE && outcome[addId] === INFO) counts.recovered++;
      if (isKnown && !isFound && !isMissed) counts['never read']++;
      const isAcknowledged = addId !== NONE && outcome[addId] === OK;
      if (isAcknowledged && !isFound && !isMissed && returned[addId] < lastReadCall) this.#unread++;
      if (isKnown && (isFound || isMissed)) {
        this.#judged.known++;
        if (isAcknowledged) this.#judged.acknowledged++;
      }
      const isLost = isKnown && lastMissed[element] > lastFound[element];
      if (isLost && this.#mayBeStale && callTime[lastMissed[element]] < this.#healedAt) this.#unsettled++;
      else if (isKnown && isMissed && !this.#removes) {
        const delay = this.#delay(records, element, isLost);
        (isLost ? this.#untilLost : this.#untilStable).push(delay);
        if (isLost && isAcknowledged && this.#judged.lostAcknowledged++ === 0)
          this.#firstLoss = explain(this.#history, records, element, 'lost');
        this.#report(isLost ? 'lost' : 'stale', element, records, delay);
      } else if (isKnown && isFound) this.#untilStable.push(0);
      if (duplicatedIn[element] !== NONE) this.#report('duplicated', element, records, 0);
      // A read returned the element before its add was called.
      const isEarly = isFound && addId !== NONE && returned[known[element]] < call[addId];
      if (isFound && (addId === NONE || outcome[addId] === FAIL || isEarly))
        this.#report('unexpected', element, records, 0);
    }
  }

  verdict(): Verdict {
    const chosen = new Set([...[...this.#reported.values()].flat(), ...this.#spread]);
    const anomalies: Anomaly[] = Array.from(chosen, ({ kind, element, records }) =>
      explain(this.#history, records, element, kind),
    );
    return verdictFrom('set-full', {
      anomalies,
      reason: this.#whyUnknown(),
      isSuspicious: this.#unsettled > 0 || this.#unread > 0,
      disproves: [],
      extents: this.#extents,
      facts: {
        ...this.#counts,
        ...quantiles('ms until stable', Float64Array.from(this.#untilStable)),
        ...quantiles('ms until lost', Float64Array.from(this.#untilLost)),
      },
      ...(this.#untilStable.length > 0 && {
        histograms: [histogram('elements by time until every read returned them', 'ms', this.#untilStable)],
      }),
    });
  }

  get #extents(): Extent[] {
    const { lost, stale, duplicated, unexpected, found } = this.#counts;
    const { known, acknowledged, lostAcknowledged } = this.#judged;
    // If unacknowledged elements were lost too, the first anomaly may not be about an acknowledged write. Provide an
    // example that is.
    const example = lost > lostAcknowledged && this.#firstLoss && { example: this.#firstLoss };
    return [
      lostAcknowledged > 0
        ? extent(lostAcknowledged, acknowledged, 'acknowledged writes', passive('lost'), 'lost').map(
            (one) => ({
              ...one,
              ...example,
            }),
          )
        : extent(lost, known, 'elements that clients had read', passive('lost'), 'lost'),
      extent(unexpected, found, 'elements in reads', 'had never been written successfully', 'unexpected'),
      extent(duplicated, found, 'elements in reads', passive('duplicated'), 'duplicated'),
      extent(
        this.#mayBeStale ? 0 : stale,
        known,
        'written elements',
        passive('temporarily missing'),
        'stale',
      ),
    ].flat();
  }

  /**
   * Counts an anomaly. `delay` is how long the element took to become permanently visible or to be lost. See
   * {@link SLOWEST_PER_KIND}.
   */
  #report(kind: Kind, element: number, records: ElementRecords, delay: number): void {
    this.#counts[kind]++;
    if (kind === 'stale' && this.#mayBeStale) return;
    const found = { kind, element, records, delay };
    if (this.#examples.admits(kind, [records.known[element]])) this.#spread.push(found);
    const reported = this.#reported.getOrInsert(kind, []);
    if (reported.length < SLOWEST_PER_KIND) reported.push(found);
    else {
      const least = reported.reduce((a, b) => (b.delay < a.delay ? b : a));
      if (delay > least.delay) reported[reported.indexOf(least)] = found;
    }
  }

  /**
   * Returns how long an element took to become permanently visible or to be lost, in ms. The interval starts when the
   * element is first proved to be in the set. It ends at the start of the last read that missed the element. For a lost
   * element, it ends at the start of the last read that returned the element.
   */
  #delay({ known, lastMissed, lastFound }: ElementRecords, element: number, isLost: boolean): number {
    const { callTime, returnTime } = this.#history;
    const last = isLost ? lastFound[element] : lastMissed[element];
    const end = last === NONE ? -Infinity : callTime[last];
    return Math.max(0, (end - returnTime[known[element]]) / 1e6);
  }

  #whyUnknown(): string | undefined {
    const { elements, found, 'never read': neverRead } = this.#counts;

    if (this.#removes)
      return 'elements were also removed, so a missing element was not necessarily lost; use the set model instead';
    if (this.#unsettled > 0)
      return 'elements were missing during the faults, and their set was not read afterward; let the run finish';
    if (found === 0 || elements === neverRead)
      return 'no read returned an element, so no violation could be observed; read after adding';
    if (this.#unread > 0)
      return `the last reads did not succeed, so the loss of ${count(this.#unread, 'acknowledged element')} would go unnoticed; repeat the final read until it succeeds`;
    return undefined;
  }
}
