/** The schemas that validate `labrys.config.ts`. The fields are documented on the types in config.ts. */
import * as v from 'valibot';
import type * as config from '../config.ts';
import type * as known from '../known-problem.ts';
import { Circumstances } from '../record/plan.ts';
import {
  flag,
  list,
  mapOf,
  number,
  oneOf,
  strictRecordOf,
  string,
  text,
  type FieldsOf,
  type Schema,
} from '../support/schema.ts';

const signature = v.message(v.pipe(v.string(), v.nonEmpty()), 'a signature, as Labrys prints it');
const ofKnownProblem = {
  reason: text,
  issue: v.optional(string),
  when: v.optional(Circumstances),
  until: v.optional(v.message(v.pipe(v.string(), v.isoDate()), "a date, like '2026-12-31'")),
  required: v.optional(flag),
};

export const KnownEntry = strictRecordOf<known.KnownEntry>({ signature, ...ofKnownProblem });

export const KnownProblem = strictRecordOf<known.KnownProblem>({
  signature: v.message(
    v.union([signature, v.pipe(v.array(signature), v.nonEmpty())]),
    'a signature, as Labrys prints it, or a list of signatures',
  ),
  ...ofKnownProblem,
});

export const KubernetesToleration = strictRecordOf<config.KubernetesToleration>({
  key: v.optional(string),
  operator: v.optional(oneOf('Equal', 'Exists')),
  value: v.optional(string),
  effect: v.optional(oneOf('NoSchedule', 'PreferNoSchedule', 'NoExecute')),
  tolerationSeconds: v.optional(number),
});

export const KubernetesResources = strictRecordOf<config.KubernetesResources>({
  requests: v.optional(mapOf(string)),
  limits: v.optional(mapOf(string)),
});

export const KubernetesConfig = strictRecordOf<config.KubernetesConfig>({
  context: v.optional(string),
  selector: v.optional(string),
  namespace: v.optional(string),
  container: v.optional(string),
  load: v.optional(
    v.message(v.pipe(v.array(string), v.nonEmpty()), "a command, like ['kind', 'load', 'docker-image']"),
  ),
  registry: v.optional(string),
  pullSecrets: v.optional(list(string)),
  nodeSelector: v.optional(mapOf(string)),
  tolerations: v.optional(list(KubernetesToleration)),
  resources: v.optional(KubernetesResources),
  helperResources: v.optional(KubernetesResources),
  labels: v.optional(mapOf(string)),
});

const access: FieldsOf<config.SshAccess> = {
  user: v.optional(string),
  port: v.optional(number),
  key: v.optional(string),
  agent: v.optional(flag),
  knownHosts: v.optional(string),
  config: v.optional(string),
};
const machine = { ...access, host: v.string('a name or an address'), fingerprint: v.optional(string) };
const nameOr = <T>(schema: Schema<T>): Schema<string | T> =>
  v.union([string, schema], 'a name, or an object');

export const SshJump = strictRecordOf<config.SshJump>(machine);

export const SshHost = strictRecordOf<config.SshHost>({
  ...machine,
  name: v.optional(string),
  address: v.optional(string),
  folder: v.optional(string),
  jump: v.optional(nameOr(SshJump)),
});

export const SshConfig = strictRecordOf<config.SshConfig>({
  ...access,
  jump: v.optional(nameOr(SshJump)),
  hosts: list(nameOr(SshHost)),
});

const owner = v.message(
  v.pipe(v.string(), v.regex(/^[\w.-]+(\/[\w.-]+)?$/)),
  "a name without @, like 'ada' or 'my-org/storage'",
);

export const Config = strictRecordOf<config.Config>({
  ssh: v.optional(SshConfig),
  kubernetes: v.optional(KubernetesConfig),
  nightly: v.optional(list(string, "a list of strings, like 'raft --nemesis kill'")),
  known: v.optional(list(KnownProblem)),
  owners: v.optional(mapOf(list(owner, "a list of names, like ['ada']"))),
});
