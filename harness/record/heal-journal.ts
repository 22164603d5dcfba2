import { closeSync, existsSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { maskedJson } from '../support/secrets.ts';

/**
 * The journal `heal.jsonl`, which records when faults are started and healed. Each fault is written before it is
 * injected, so the journal lists every fault that may still be active after a `kill -9` of the harness.
 */
export interface HealJournal {
  /**
   * Records that a fault is about to be injected. Throws if the journal is not writable, in which case the fault must
   * not be injected.
   */
  begun(entry: { readonly number: number; readonly fault: string; readonly variant: string }): void;
  applied(scheduled: number, what: string, nodes: readonly string[]): void;
  healed(scheduled: number): void;
}

export function openHealJournal(folder: string): HealJournal & Disposable {
  const fd = openSync(join(folder, 'heal.jsonl'), 'a');
  // No sync is needed, because written data survives the death of this process.
  const write = (line: object): void => void writeSync(fd, `${maskedJson(JSON.stringify(line))}\n`);
  // Ignores write errors, because a full disk must not prevent a fault from being healed. At worst, missing entries
  // make the journal list faults that were in fact healed.
  const tryTo = (line: object): void => {
    try {
      write(line);
    } catch {
      // Ignore the error, because the history's recorder will report the same problem.
    }
  };
  return {
    begun: (entry) => write({ type: 'begun', ...entry }),
    applied: (number, what, nodes) => tryTo({ type: 'applied', number, what, nodes }),
    healed: (number) => tryTo({ type: 'healed', number }),
    [Symbol.dispose]: () => closeSync(fd),
  };
}

/** A journal that records nothing. The simulation uses it, because simulated faults cannot outlive the process. */
export const noJournal: HealJournal = { begun: () => {}, applied: () => {}, healed: () => {} };

/** A fault that was started but, according to the journal, never healed. */
export interface Unhealed {
  readonly number: number;
  readonly fault: string;
  readonly variant: string;
  /** The description of the fault's effect, if its injection completed. */
  readonly what?: string;
}

/**
 * Returns the faults that may still be active after the harness was killed. An incomplete last line in the journal is
 * ignored.
 */
export function unhealed(folder: string): readonly Unhealed[] {
  const path = join(folder, 'heal.jsonl');
  if (!existsSync(path)) return [];
  const active = new Map<number, Unhealed>();
  for (const line of readFileSync(path, 'utf8').split('\n')) {
    const entry = parse(line);
    if (entry?.type === 'begun') active.set(entry.number, unhealedOf(entry));
    else if (entry?.type === 'applied')
      active.set(entry.number, { ...(active.get(entry.number) ?? unhealedOf(entry)), what: entry.what });
    else if (entry?.type === 'healed') active.delete(entry.number);
  }
  return [...active.values()];
}

interface Entry {
  readonly type: 'begun' | 'applied' | 'healed';
  readonly number: number;
  readonly fault: string;
  readonly variant: string;
  readonly what: string;
}

const unhealedOf = ({ number, fault, variant }: Partial<Entry> & Pick<Entry, 'number'>): Unhealed => ({
  number,
  fault: fault ?? '?',
  variant: variant ?? '?',
});

function parse(line: string): Entry | undefined {
  try {
    return JSON.parse(line) as Entry;
  } catch {
    return undefined;
  }
}
