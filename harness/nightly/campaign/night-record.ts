import {
  appendFileSync,
  readdirSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { writeFailure } from '../../support/inspect-error.ts';
import { isAlive, thisHarness } from '../../provision/docker/engine/owner.ts';
import { nightFile, readNightPlans, type NightPlan } from './night-plan.ts';
import { campaignOf, type Campaign } from './campaign.ts';
import { moveOldLines } from '../keep/old-lines.ts';
import {
  addToTrend,
  isPartialResult,
  latestOfEachRun,
  readTrend,
  TREND,
  trendLine,
  type TrendLine,
} from '../../report/trend/trend.ts';
import { readVerdict } from '../../report/run-files.ts';

/**
 * While tests run, the plan file is padded to this size. If the disk fills up, the padding is released to make room for
 * the reports.
 */
const RESERVED_BYTES = 2 ** 19;

/**
 * Maintains the plan of a nightly run and its lines in `trend.jsonl`. Anything that cannot be written, for example
 * because the disk is full, is kept in memory and written later if possible, so that the reports are always complete.
 */
export class NightRecord {
  readonly results: string;
  readonly plan: NightPlan;
  readonly #print: (line: string) => void;
  #unwritten: readonly TrendLine[] = [];

  private constructor(results: string, plan: NightPlan, print: (line: string) => void) {
    this.results = results;
    this.plan = plan;
    this.#print = print;
  }

  /**
   * Starts a nightly run and writes its plan. If earlier nightly runs were killed, their unreported results are added
   * to the new one.
   *
   * @param name the name of the nightly run. A number is appended if the name is already taken.
   */
  static async begin(
    results: string,
    name: string,
    planned: Omit<NightPlan, 'format' | 'night' | 'owner'>,
    print: (line: string) => void,
  ): Promise<NightRecord> {
    const others = await readNightPlans(results);
    moveOldLines(results);
    const names = new Set([...readTrend(results), ...others].map(({ night }) => night));
    for (let number = 1; ; number++) {
      const night = number === 1 ? name : `${name}-${number}`;
      if (names.has(night)) continue;
      const plan: NightPlan = { format: 'labrys/night@1', night, owner: thisHarness(), ...planned };
      try {
        writeFileSync(join(results, nightFile(night)), textOf(plan), { flag: 'wx' });
      } catch (error) {
        // Another nightly run started in the same second, so try the next name.
        if ((error as NodeJS.ErrnoException).code === 'EEXIST') continue;
        print(`${join(results, nightFile(night))} cannot be written: ${writeFailure(error)}`);
      }
      const record = new NightRecord(results, plan, print);
      await record.takeOver();
      if (!others.some(isRunning))
        for (const other of others) rmSync(join(results, nightFile(other.night)), { force: true });
      return record;
    }
  }

  /**
   * Returns the latest summary of every run in `trend.jsonl`, including summaries that have not been written to the
   * file yet.
   */
  read(): readonly TrendLine[] {
    return latestOfEachRun([...readTrend(this.results), ...this.#unwritten]);
  }

  /**
   * Returns the results of this nightly run and the earlier ones, excluding any other nightly runs that are in
   * progress.
   */
  async campaign(): Promise<Campaign> {
    const others = new Set((await readNightPlans(this.results)).map(({ night }) => night));
    const lines = this.read().filter(({ night }) => night === this.plan.night || !others.has(night));
    return campaignOf(lines, this.plan);
  }

  add(...lines: readonly TrendLine[]): void {
    const all = [...this.#unwritten, ...lines];
    try {
      addToTrend(this.results, ...all);
      this.#unwritten = [];
    } catch (error) {
      if (this.#unwritten.length === 0)
        this.#print(`${join(this.results, TREND)} cannot be written: ${writeFailure(error)}`);
      this.#unwritten = all;
    }
  }

  /** Reserves disk space for the final reports. */
  reserve(): void {
    const path = join(this.results, nightFile(this.plan.night));
    try {
      const { blocks, bsize } = statfsSync(this.results);
      const wanted = Math.min(RESERVED_BYTES, Math.floor((blocks * bsize) / 5));
      appendFileSync(path, ' '.repeat(Math.max(0, wanted - statSync(path).size)));
    } catch {
      // The disk is already full, so nothing can be reserved.
    }
  }

  /** Releases the disk space that was reserved for the reports. */
  release(): void {
    try {
      truncateSync(join(this.results, nightFile(this.plan.night)), Buffer.byteLength(textOf(this.plan)));
    } catch {
      // The plan file could not be written, so there is nothing to release.
    }
  }

  /**
   * Adds the leftover results of killed nightly runs to this nightly run, so that it reports them. A result is left
   * over if it is a violation that was never reported, or if its test finished after the nightly run had been killed.
   */
  async takeOver(): Promise<void> {
    const [lines, plans] = [this.read(), await readNightPlans(this.results)];
    const running = await this.runningNights();
    const nights = new Set([...lines, ...plans].map(({ night }) => night));
    const listed = new Set(lines.map(({ run }) => run));
    const orphans = lines.filter(({ unreported, night }) => unreported && !running.has(night));
    for (const folder of readdirSync(this.results).toSorted()) {
      if (listed.has(folder)) continue;
      const run = await readVerdict(join(this.results, folder)).catch(() => undefined);
      const night = run?.plan.night?.name;
      // Report a leftover run only if the nightly run that started it still appears in `trend.jsonl` or has a plan
      // file. Otherwise, the run is just an old result.
      if (
        run !== undefined &&
        !run.plan.unconfirmed &&
        !isPartialResult(run.plan, run.result) &&
        night !== undefined &&
        nights.has(night) &&
        !running.has(night)
      )
        orphans.push(trendLine(run.plan, run.result));
    }
    if (orphans.length > 0) this.add(...orphans.map((line) => ({ ...line, night: this.plan.night })));
  }

  /** Returns the names of this nightly run and of any others that are running concurrently. */
  async runningNights(): Promise<ReadonlySet<string>> {
    const plans = await readNightPlans(this.results);
    return new Set([this.plan, ...plans.filter(isRunning)].map(({ night }) => night));
  }

  /** Records that the violations of this nightly run have been reported. */
  end(): void {
    const lines = this.read();
    const reported = lines.filter(({ night, unreported }) => unreported && night === this.plan.night);
    if (reported.length > 0) this.add(...reported.map((line) => ({ ...line, unreported: false })));
  }
}

const isRunning = ({ owner }: NightPlan): boolean => isAlive(owner, false);
const textOf = (plan: NightPlan): string => `${JSON.stringify(plan, null, 2)}\n`;
