import { afterAll, describe } from 'vitest';
import type { Capability } from '../harness/runtime.ts';
import { findTestEnvironment } from '../harness/provision/docker/testing/test-environment.ts';
import { faultConformance } from './testing/conformance.ts';
import { bareTestbedOn } from './testing/bare-image.ts';
import { availableDockerRuntime } from './testing/available-runtimes.ts';
import type { Testbed } from './testing/testbed.ts';
import { realNodeFaults } from './testing/real-node-faults.ts';

const { engine, unless } = await findTestEnvironment();
const { runtime, unavailable } = await availableDockerRuntime(engine);

describe.skipIf(!engine)(`docker${unless}`, () => {
  // All faults share one cluster, because starting containers takes seconds. Each fault must leave the cluster healthy.
  let cluster: Promise<Testbed> | undefined;
  const sharedTestbed = async (): Promise<Testbed> => ({
    ...(await (cluster ??= bareTestbedOn(runtime))),
    [Symbol.asyncDispose]: async () => {},
  });
  afterAll(async () => (await cluster)?.[Symbol.asyncDispose]());

  // For each capability, we run the full conformance tests only on the first fault that needs it, and the brief tests
  // on later faults. Each fault is tested with a single variant, because the in-memory tests cover all variants.
  const tested = new Set<Capability>();
  for (const { fault, ...options } of realNodeFaults) {
    const brief = options.brief === true || fault.needs.every((need) => tested.has(need));
    for (const need of fault.needs) tested.add(need);
    faultConformance(fault, sharedTestbed, {
      capabilities: runtime.capabilities,
      unavailable,
      ...options,
      variants: (options.variants ?? fault.variants).slice(0, 1),
      brief,
    });
  }
});
