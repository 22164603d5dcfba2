import { findCompose } from '../compose/program.ts';
import { connect, type Engine } from '../engine/engine.ts';

/**
 * The environment of tests that need a Docker engine. A typical use is:
 *
 *     describe.skipIf(!engine)(`etcd on docker${unless}`, …)
 */
export interface TestEnvironment {
  readonly engine: Engine | undefined;
  /** A suffix for test titles that says why the tests are skipped. It is empty if an engine responds. */
  readonly unless: string;
}

export async function findTestEnvironment(): Promise<TestEnvironment> {
  const engine = await connect().catch(() => undefined);
  return { engine, unless: engine === undefined ? ' (skipped: no docker engine responds)' : '' };
}

/** Returns the reason why the tests of Compose files cannot run on this machine, or `undefined` if they can. */
export async function whyNoCompose(engine: Engine | undefined): Promise<string | undefined> {
  if (engine === undefined) return 'no docker engine responds';
  return findCompose().then(
    () => undefined,
    () => 'Compose is not installed',
  );
}
