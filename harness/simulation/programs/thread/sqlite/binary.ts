// Node fills it in at the first access, but no longer in a thread that is used again.
void import.meta;

/** The file of SQLite's own build for WebAssembly. The package has a copy of it, which `scripts/build.ts` names here. */
export const binaryUrl = (): URL => new URL(import.meta.resolve('@sqlite.org/sqlite-wasm/sqlite3.wasm'));
