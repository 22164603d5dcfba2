import type { Operation } from 'knossos-js';
import type { Hold, Lock } from './holds.ts';

/** A lock that was refused although no process can have held it. */
export interface LostLock {
  /** The last hold, if there was one. */
  readonly hold: Hold | undefined;
  readonly refused: Operation;
  /** Time since the last operation of any process that may have held it, in ms. */
  readonly silentMs: number;
}

/**
 * The first acquire that was refused although no process had shown a sign of holding the lock for
 * `recoveryMs`. Signs are grants, uses, releases, and acquires of unknown outcome. The holder must have died,
 * and the service never released its lock. Failed acquires count as signs too: a service that was down may
 * restart a lease. The state before the first acquire is unknown, so the time counts from there.
 *
 * Faults may keep a correct service from granting anything for longer than that. If the history has acquires with the
 * input `settled`, which are invoked after all faults are healed, only these are checked, and the time counts from the
 * first of them: a service that has just restarted may have forgotten leases, and rightly waits for their end.
 */
export function findLostLock(
  { holds, refused, uncertain, failed }: Lock,
  recoveryMs: number,
): LostLock | undefined {
  const signs: { readonly sign: Operation; readonly hold: Hold | undefined }[] = [];
  for (const hold of holds) {
    signs.push({ sign: hold.acquire, hold });
    for (const sign of hold.uses) signs.push({ sign, hold });
    for (const sign of hold.releases) signs.push({ sign, hold });
  }
  for (const sign of [...uncertain, ...failed]) signs.push({ sign, hold: undefined });
  signs.sort((a, b) => a.sign.callTime - b.sign.callTime);
  const operations = [...refused, ...signs.map(({ sign }) => sign)];
  const isSettled = ({ input }: Operation): boolean => input === 'settled';
  const isChecked = operations.some(isSettled) ? isSettled : () => true;
  let lastSignNs = operations
    .filter(isChecked)
    .reduce((first, { callTime }) => Math.min(first, callTime), Infinity);
  let next = 0;
  let hold: Hold | undefined;
  const checked = refused.filter(isChecked).toSorted((a, b) => a.returnTime - b.returnTime);
  for (const operation of checked) {
    for (; next < signs.length; next++) {
      const nextSign = signs[next];
      if (nextSign.sign.callTime > operation.returnTime) break;
      const { returnTime, callTime } = nextSign.sign;
      lastSignNs = Math.max(lastSignNs, Number.isFinite(returnTime) ? returnTime : callTime);
      hold = nextSign.hold ?? hold;
    }
    const silentMs = (operation.callTime - lastSignNs) / 1e6;
    if (silentMs >= recoveryMs) return { hold, refused: operation, silentMs };
  }
  return undefined;
}
