/** A read or write of a single register. `returned` is `Infinity` if the outcome is unknown. */
export interface RegisterOperation {
  readonly f: 'read' | 'write';
  /** The value that was written or read. An empty register reads as null. */
  readonly value: number | null;
  readonly called: number;
  readonly returned: number;
}

interface Zone {
  readonly written: number;
  firstReturn: number;
  lastCall: number;
  reads: number;
}

/**
 * Returns the reason why the operations are not linearizable, or `undefined` if they are linearizable.
 *
 * All written values are distinct, so each read belongs to exactly one write. The *zone* of a value is the interval
 * between the first return and the last call among its operations (Gibbons & Korach 1997). If the return comes first,
 * the register must have held the value throughout the zone. Such a zone must not overlap another zone of the same
 * kind, and must not contain a zone of any kind.
 */
export function notLinearizable(operations: readonly RegisterOperation[]): string | undefined {
  const zones = new Map<number | null, Zone>([
    [null, { written: -1, firstReturn: -1, lastCall: -1, reads: 0 }],
  ]);
  for (const { f, value, called, returned } of operations)
    if (f === 'write')
      zones.set(value, { written: called, firstReturn: returned, lastCall: called, reads: 0 });
  for (const { f, value, called, returned } of operations) {
    if (f === 'write') continue;
    const zone = zones.get(value);
    if (!zone) return `read ${value}, which was never written`;
    if (returned < zone.written) return `read ${value} before it was written`;
    zone.firstReturn = Math.min(zone.firstReturn, returned);
    zone.lastCall = Math.max(zone.lastCall, called);
    zone.reads++;
  }
  const observed = [...zones].filter(
    ([value, { reads, firstReturn }]) => reads > 0 || (value !== null && firstReturn < Infinity),
  );
  const low = ([, zone]: (typeof observed)[number]): number => Math.min(zone.firstReturn, zone.lastCall);
  let current: { readonly value: number | null; readonly until: number } = { value: null, until: -1 };
  for (const [value, { firstReturn, lastCall }] of observed.toSorted((a, b) => low(a) - low(b))) {
    if (firstReturn < lastCall) {
      if (firstReturn < current.until)
        return `${current.value} and ${value} were the register’s value at the same time`;
      current = { value, until: lastCall };
    } else if (firstReturn < current.until)
      return `${value} was written and overwritten while the value was ${current.value}`;
  }
  return undefined;
}
