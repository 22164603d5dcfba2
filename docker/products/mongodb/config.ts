/** The name of the replica set. */
export const SET = 'labrys';

/** The database directory, relative to the node's data directory. */
export const FOLDER = 'db';

/** The path of the configuration file, relative to the data directory. */
export const CONFIG = 'mongod.json';

/**
 * Returns the files of a member. The configuration is JSON, which MongoDB accepts because JSON is a subset of YAML. A
 * member that joins an existing replica set gets a setting that only repeats a default, by which `ready` recognizes it.
 */
export const filesOf = (isJoining = false): Readonly<Record<string, string>> => ({
  [CONFIG]: `${JSON.stringify({ storage: { engine: 'wiredTiger', ...(isJoining && { directoryPerDB: false }) } })}\n`,
  // Write an empty placeholder file to create the database directory, because MongoDB does not create that directory
  // itself.
  [`${FOLDER}/.keep`]: '',
});
