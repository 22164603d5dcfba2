/**
 * Integers divided into numbered groups. The members of group `g` are `members[start[g]] … members[start[g + 1] − 1]`.
 */
export interface Groups {
  readonly start: Int32Array;
  readonly members: Int32Array;
}

/**
 * Groups integers by counting sort, in linear time. `each` is called twice, and must add the same members both times.
 * Members keep their order within a group.
 */
export function grouped(
  groups: number,
  each: (add: (group: number, member: number) => void) => void,
): Groups {
  const start = new Int32Array(groups + 2);
  let members: Int32Array | undefined;
  const add = (group: number, member: number): void => {
    if (members) members[start[group + 1]++] = member;
    else start[group + 2]++;
  };
  each(add);
  for (let g = 2; g < start.length; g++) start[g] += start[g - 1];
  members = new Int32Array(start[groups + 1]);
  each(add);
  return { start: start.subarray(0, groups + 1), members };
}

/**
 * Groups the indexes of an array by their values, so that group `g` contains every `i` for which `column[i]` is `g`.
 * Indexes with a negative value are omitted.
 */
export function indexesBy(column: ArrayLike<number>, groups: number): Groups {
  return grouped(groups, (add) => {
    for (let i = 0; i < column.length; i++) if (column[i] >= 0) add(column[i], i);
  });
}

export function membersOf({ start, members }: Groups, group: number): Int32Array {
  return members.subarray(start[group], start[group + 1]);
}

/**
 * Returns the number that `numbers` maps `entry` to. If `entry` is not in the map yet, it is first added with the next
 * unused number, starting at 0.
 */
export function numberIn<T>(numbers: Map<T, number>, entry: T): number {
  let number = numbers.get(entry);
  if (number === undefined) numbers.set(entry, (number = numbers.size));
  return number;
}
