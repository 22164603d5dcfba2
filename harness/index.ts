/// <reference types="node" preserve="true" />
/** The API for plug-ins: `import { defineSystem, clientFor } from 'labrys'`. */
export * from './client.ts';
export * from './support/command-path.ts';
export * from './config.ts';
export * from './errors.ts';
export * from './fault.ts';
export * from './support/http.ts';
export * from './support/missing-command.ts';
export * from './quorum.ts';
export * from './random.ts';
export * from './runtime.ts';
export * from './settings.ts';
export * from './support/sockets.ts';
export * from './system.ts';
export * from './time.ts';
export * from './workload.ts';
