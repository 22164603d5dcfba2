/** For each server's UUID, the number of its last transaction. Replicas commit in the primary's order, so it stands for all earlier ones. */
export type Gtids = Readonly<Record<string, number>>;

/** Reads `gtid_executed` (`UUID:1-5:7,UUID:1-2`) and `gtid_owned` (`UUID:6#12:8#13`, where a thread's id follows each `#`). */
export function parseGtids(text: string): Gtids {
  const servers = text
    .replaceAll(/#\d+|\s/g, '')
    .split(',')
    .filter(Boolean);
  return servers
    .map((server): Gtids => {
      const [uuid = '', ...intervals] = server.split(':');
      return { [uuid]: Math.max(...intervals.flatMap((interval) => interval.split('-').map(Number))) };
    })
    .reduce(mergeGtids, {});
}

export const mergeGtids = (one: Gtids, other: Gtids): Gtids =>
  Object.fromEntries(
    Object.keys({ ...one, ...other }).map((uuid) => [uuid, Math.max(one[uuid] ?? 0, other[uuid] ?? 0)]),
  );

export const formatGtids = (gtids: Gtids): string =>
  Object.entries(gtids)
    .map(([uuid, last]) => `${uuid}:1-${last}`)
    .join();
