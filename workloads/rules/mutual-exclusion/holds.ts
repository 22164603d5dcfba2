import type { History, Key, Operation } from 'knossos-js';
import { rowsByKey } from 'knossos-js/authoring';

/** A granted acquire, with the process's later operations under the lock. */
export interface Hold {
  readonly acquire: Operation;
  /** The fencing token, if the service returned one. */
  readonly token: number | null;
  /** In order of call. Each shows that the process believed it held the lock. */
  readonly uses: readonly Operation[];
  /** More than one if some failed. */
  readonly releases: readonly Operation[];
}

/** All operations on one lock. */
export interface Lock {
  readonly key: Key | undefined;
  /** In order of call. */
  readonly holds: readonly Hold[];
  /** Acquires that returned `false`. */
  readonly refused: readonly Operation[];
  /** Acquires of unknown outcome, which may have been granted. */
  readonly uncertain: readonly Operation[];
  /** Acquires that failed, for example because the service was unreachable. */
  readonly failed: readonly Operation[];
  /** Uses by processes without a known grant. */
  readonly usesWithoutHold: readonly Operation[];
}

export function locksOf(history: History): Lock[] {
  return rowsByKey(history).map(({ key, rows }) => {
    const open = new Map<number, { acquire: Operation; uses: Operation[]; releases: Operation[] }>();
    const holds: Hold[] = [];
    const refused: Operation[] = [];
    const uncertain: Operation[] = [];
    const failed: Operation[] = [];
    const usesWithoutHold: Operation[] = [];
    for (const row of rows) {
      const operation = history.operation(row);
      const { f, process, outcome, output } = operation;
      const hold = open.get(process);
      if (f === 'use' && hold && !showsBelief(operation, hold.acquire)) continue;
      if (f === 'use') (hold?.uses ?? usesWithoutHold).push(operation);
      else if (f === 'release') {
        hold?.releases.push(operation);
        if (outcome !== 'fail') open.delete(process);
      } else if (f === 'acquire' && outcome === 'fail') failed.push(operation);
      else if (f === 'acquire') {
        open.delete(process);
        if (outcome === 'info') uncertain.push(operation);
        else if (output === false) refused.push(operation);
        else {
          const newHold = { acquire: operation, token: tokenOf(output), uses: [], releases: [] };
          open.set(process, newHold);
          holds.push(newHold);
        }
      }
    }
    return { key: history.keys[key], holds, refused, uncertain, failed, usesWithoutHold };
  });
}

/** Only its library knows whether a `renewed` lock is still held. So a use shows nothing unless its answer says that it took place. */
function showsBelief(use: Operation, { output: grant }: Operation): boolean {
  const isRenewed = Array.isArray(grant) && grant[1] === 'renewed';
  return use.output !== 'lost' && (use.outcome === 'ok' || !isRenewed);
}

/** The output itself or, for an array, its first element, if that is a number. */
function tokenOf(output: unknown): number | null {
  const first: unknown = Array.isArray(output) ? output[0] : output;
  return typeof first === 'number' ? first : null;
}
