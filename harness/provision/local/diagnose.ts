/** Prints which faults work on this machine. Runs inside of the namespaces that nodes need. */
const { tryCapabilities } = await import('../try-capabilities.ts');
const { localRuntime } = await import('./local.ts');
console.log(JSON.stringify(await tryCapabilities(localRuntime())));
