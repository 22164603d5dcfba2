/// <reference types="node" preserve="true" />
/** The API for plug-ins: `import { defineSystem, clientFor } from 'labrys'`. */

// Systems
export { defineClient, defineComposeSystem, defineSystem } from './system.ts';
export type {
  AdminOperation,
  ClusterMember,
  Failpoints,
  Leader,
  LoggedEvent,
  MemberRole,
  Membership,
  MembershipContext,
  MessageBatch,
  NodeReport,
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

// Clients
export { clientFor, clientsOn, NotApplied } from './client.ts';
export type { Call, Client, ClientBinding, Connection, Session } from './client.ts';
export { HttpClient, type HttpReply, type HttpRequest } from './support/http.ts';
export { onLines, parseAddress } from './support/sockets.ts';
export { deadline, type Time } from './time.ts';

// Workloads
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

// Faults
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

// labrys.config.ts
export { defineConfig, type Config } from './config.ts';
