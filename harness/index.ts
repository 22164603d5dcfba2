/// <reference types="node" preserve="true" />
/** The public API for plug-ins, which they import as in `import { defineSystem, clientFor } from 'labrys'`. */

// Exports for defining systems.
export { defineClient, defineComposeSystem, defineSystem } from './system.ts';
export type {
  AdminOperation,
  ClusterMember,
  Failpoints,
  Leader,
  MemberRole,
  Membership,
  MembershipContext,
  MessageBatch,
  NodeReport,
  NodeStatus,
  ReportBatch,
  Roles,
  System,
  SystemContext,
  SystemOption,
} from './system.ts';
export type { ImageBuild, Member, Node, Recipe, Runtime, RuntimeName } from './runtime.ts';
export { usesImages, type Account, type Settings } from './settings.ts';
export { EnvironmentError, UsageError } from './errors.ts';
export { commandPath } from './support/command-path.ts';
export { checkInterpreter, missingCommand } from './support/missing-command.ts';

// Exports for writing clients.
export { clientFor, clientsOn, NotApplied, Violation } from './client.ts';
export type { Call, ChooseForm, Client, ClientBinding, Connection, Forms, Session } from './client.ts';
export { HttpClient, type HttpReply, type HttpRequest } from './support/http.ts';
export { onLines, parseAddress } from './support/sockets.ts';
export { deadline, type Time } from './time.ts';

// Exports for writing workloads.
export type {
  Afterwards,
  AllowedValues,
  CallbackAnswer,
  Callbacks,
  Invocation,
  Observation,
  OperationGenerator,
  RequiredEvent,
  RunSize,
  Source,
  Turn,
  Workload,
} from './workload.ts';
export { seeded, type Random } from './random.ts';

// Exports for writing faults.
export type {
  Evidence,
  Fault,
  FaultContext,
  Injection,
  Members,
  PlannedCluster,
  Step,
  SwarmWeight,
} from './fault.ts';
export { CLIENTS } from './runtime.ts';
export type { Capability, Cluster, Link, Network, Shaping } from './runtime.ts';
export { majorityOf } from './quorum.ts';

// Exports for the configuration file, labrys.config.ts.
export { defineConfig, type Config } from './config.ts';
export type { KnownProblem } from './known-problem.ts';
