import { createRequire, findPackageJSON } from 'node:module';
import type { Host, ProtocolSettings } from 'labrys/kit';

/** One replica of a map, as implemented by a library. A missing key has the value null. */
interface Replica<Version> {
  get(key: string): number | null;
  /** Sets a key, or deletes an existing key if `value` is null. Returns the library's encoded update. */
  set(key: string, value: number | null): Uint8Array;
  /** Merges updates from other replicas, or replays this replica's own updates after a restart. */
  apply(updates: Uint8Array[]): void;
  /** Returns a JSON value, such as a version vector, that identifies the updates that this replica contains. */
  version(): Version;
  includes(version: Version): boolean;
}

interface ReplicaContext extends Pick<Host, 'log'> {
  /** The id of the replica. The libraries require a new id each time the node starts, so it is chosen at random. */
  readonly id: number;
  readonly options: ProtocolSettings['options'];
  /** The replica must call this function whenever the library notifies its subscribers of a change. */
  readonly onEvent: (key: string, value: number | null) => void;
}

export type OpenReplica<Version> = (context: ReplicaContext) => Replica<Version>;

/** A version vector, which maps each writer to the number of its operations that a replica has received. */
export type Vector = Readonly<Record<string, number>>;

export const covers = (own: Vector, other: Vector): boolean =>
  Object.entries(other).every(([writer, count]) => (own[writer] ?? 0) >= count);

/**
 * Loads a library on demand, because it may not be installed. When Labrys runs through npx, the library is found only
 * in the user's project.
 */
export const library = (name: string): unknown => load(fileOf(name));

export const versionOf = (name: string): string =>
  (load(findPackageJSON(name, fileOf(name)) as string) as { readonly version: string }).version;

const load = createRequire(import.meta.url);
const fileOf = (name: string): string => load.resolve(name, { paths: [import.meta.dirname, process.cwd()] });
