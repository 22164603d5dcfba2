/** Prints which faults work on this machine. Runs inside of the namespaces that nodes need. */
const { localMaintenance } = await import('./maintenance.ts');
console.log(JSON.stringify((await localMaintenance.diagnose()).slice(1)));
