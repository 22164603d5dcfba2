/**
 * A set of global transaction ids (GTIDs), stored as the last transaction number for each server UUID. That number is
 * sufficient because replicas commit in the same order as the primary, so a replica that has a transaction also has all
 * earlier ones.
 */
export type Gtids = Readonly<Record<string, number>>;

const BEFORE_UUID = /(?=[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})/;

/**
 * Parses the value of `gtid_executed` (`UUID:1-5:7,UUID:1-2`) or `gtid_owned` (`UUID:6#12:8#13`, where each `#` is
 * followed by a thread id). A UUID is recognized by its form, in case it follows a thread id without a comma.
 */
export function parseGtids(text: string): Gtids {
  const servers = text
    .split(BEFORE_UUID)
    .map((server) => server.replaceAll(/#\d+|[\s,]/g, ''))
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
