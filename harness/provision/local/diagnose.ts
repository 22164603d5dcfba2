/** Prints which faults work on this machine. Runs inside of the namespaces that nodes need. */
import { tryCapabilities } from '../try-capabilities.ts';
import { localRuntime } from './local.ts';

console.log(JSON.stringify(await tryCapabilities(localRuntime())));
