/** Determines how a built-in client logs in to the services of a compose file. */
import { readFileSync, statSync } from 'node:fs';
import { posix } from 'node:path';
import { UsageError } from '../../errors.ts';
import { unescaped, type Model, type ComposeService } from '../../provision/docker/compose/model.ts';
import type { System } from '../../system.ts';

/** Matches the errors with which PostgreSQL, MySQL, Redis, MongoDB and S3 reject incorrect credentials. */
const REFUSED =
  /authentication failed|(role|database) ".*" does not exist|password must be a string|access denied for|is not allowed to connect|NOAUTH|WRONGPASS|DENIED Redis|requires authentication|InvalidAccessKeyId|SignatureDoesNotMatch/i;
/** How long a server may take to create its accounts after it has started. */
const ACCOUNT_MS = 15_000;

/** Returns the contents of a secret of a compose file, or undefined if it is not a file that this user can read. */
export function secretFileOf({ secrets = {} }: Model, name: string): string | undefined {
  const file = unescaped(secrets[name]?.file ?? '');
  try {
    return statSync(file).isFile() ? readFileSync(file, 'utf8').trimEnd() : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns the environment variables and the command of a service. If a variable `X_FILE` names a secret, `X` is set to
 * that secret, as it is in the official images.
 */
export function settingsOf(model: Model, service: ComposeService) {
  const { environment = {}, command, entrypoint } = service;
  const secretAt = (path: string): string | undefined => {
    const { source = '' } =
      service.secrets?.find((one) => posix.resolve('/run/secrets', one.target ?? one.source) === path) ?? {};
    return secretFileOf(model, source);
  };
  const env: Record<string, string> = {};
  for (const [name, value] of Object.entries(environment)) {
    if (!value) continue;
    env[name] = unescaped(value);
    const secret = name.endsWith('_FILE') ? secretAt(value) : undefined;
    if (secret !== undefined) env[name.slice(0, -'_FILE'.length)] = secret;
  }
  return { env, command: [...(entrypoint ?? []), ...(command ?? [])].map(unescaped) };
}

/**
 * Wraps a system so that its setup throws a {@link UsageError} if a node rejects the client's credentials. Otherwise,
 * Labrys would spend minutes waiting for the node to become ready.
 */
export function withAccountCheck(system: System): System {
  const refusal: (...given: Parameters<System['ready']>) => Promise<string | undefined> = async (
    ...given
  ) => {
    try {
      await system.ready(...given);
      return undefined;
    } catch (error) {
      if (REFUSED.test(String(error))) return (error as Error).message;
      throw error;
    }
  };
  return {
    ...system,
    ready: async (node, context) => void (await refusal(node, context)),
    async setup(nodes, context, workload) {
      const { time, signal } = context;
      const end = time.now() + ACCOUNT_MS * 1e6;
      for (const node of nodes)
        for (
          let reason;
          (reason = await refusal(node, context).catch(() => undefined));
          await time.sleep(500, signal)
        )
          if (time.now() > end)
            throw new UsageError(`${node.name} rejected the client’s account: ${reason}`, {
              hint: 'Give an account that is allowed to connect over the network: --option user=… --option password=… --option database=…',
            });
      await system.setup?.(nodes, context, workload);
    },
  };
}
