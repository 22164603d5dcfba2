/** Rounds, epochs or counters, followed by what distinguishes equal ones. */
export type Version = readonly (number | string)[];

/** Whether `a` is after `b`, element by element. Rules use it in place of the protocol's own comparison, which may be wrong. */
export function isAfter(a: Version, b: Version): boolean {
  for (let i = 0; i < a.length; i++) {
    const [one, other] = [a[i], b[i]];
    if (one !== other) return one !== undefined && (other === undefined || one > other);
  }
  return false;
}

/** The least number of nodes that is a majority. */
export const majorityOf = (nodes: number): number => Math.floor(nodes / 2) + 1;
