import type Docker from 'dockerode';
import { dockerError } from './error.ts';

/** The properties in which container engines differ, as far as they matter to Labrys. */
export interface EngineFacts {
  readonly product: 'Docker' | 'Podman';
  readonly version: string;
  /** Whether the engine runs as an ordinary user, so that its containers cannot enter the machine's own namespaces. */
  readonly isRootless: boolean;
  /** The engine's complete response to `docker info`. */
  readonly info: Readonly<Record<string, unknown>>;
}

const known = new WeakMap<Docker, Promise<EngineFacts>>();

/** Asks an engine to describe itself. The result is remembered for as long as the connection is in use. */
export function describeEngine(docker: Docker): Promise<EngineFacts> {
  const facts = known.get(docker) ?? ask(docker);
  known.set(docker, facts);
  return facts;
}

async function ask(docker: Docker): Promise<EngineFacts> {
  try {
    const [{ Version, Components }, info] = await Promise.all([
      docker.version(),
      docker.info() as Promise<{ readonly SecurityOptions?: readonly string[] | null }>,
    ]);
    return {
      product: Components?.some(({ Name }) => Name.startsWith('Podman')) ? 'Podman' : 'Docker',
      version: Version,
      isRootless: info.SecurityOptions?.includes('name=rootless') === true,
      info,
    };
  } catch (cause) {
    throw dockerError('the engine cannot describe itself', cause);
  }
}
