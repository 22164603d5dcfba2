import { createRequire, findPackageJSON } from 'node:module';
import type { Host, ProtocolSettings } from 'labrys/kit';

/** One copy of a map in a library. An absent key has the value null. */
interface Replica<Version> {
  get(key: string): number | null;
  /** Changes a key, or deletes one that is present. Returns the library's update. */
  set(key: string, value: number | null): Uint8Array;
  /** Merges updates of others, or its own after a restart. */
  apply(updates: Uint8Array[]): void;
  /** Which updates it has, as JSON. */
  version(): Version;
  includes(version: Version): boolean;
}

interface ReplicaContext extends Pick<Host, 'log'> {
  /** A new random number for each start of a node, as the libraries require. */
  readonly id: number;
  readonly options: ProtocolSettings['options'];
  /** To be called for each change that the library tells its subscribers. */
  readonly onEvent: (key: string, value: number | null) => void;
}

export type OpenReplica<Version> = (context: ReplicaContext) => Replica<Version>;

/** For each writer, how many of its operations a replica has. */
export type Vector = Readonly<Record<string, number>>;

export const covers = (own: Vector, other: Vector): boolean =>
  Object.entries(other).every(([writer, count]) => (own[writer] ?? 0) >= count);

/** Loads a library when it is needed, because it may not be installed. With npx, only the project has it. */
export const library = (name: string): unknown => load(fileOf(name));

export const versionOf = (name: string): string =>
  (load(findPackageJSON(name, fileOf(name)) as string) as { readonly version: string }).version;

const load = createRequire(import.meta.url);
const fileOf = (name: string): string => load.resolve(name, { paths: [import.meta.dirname, process.cwd()] });
