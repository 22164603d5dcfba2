import { afterAll, describe, expect, test } from 'vitest';
import type { Node } from '../../runtime.ts';
import { namespaceObject } from './cluster/objects.ts';
import { prepareImages } from './images.ts';
import { kubernetesRuntime } from './kubernetes.ts';
import { removeNamespace } from './maintenance.ts';
import { findTestCluster } from './testing/test-cluster.ts';
import { testFolder } from '../../support/testing/test-folder.ts';

const { cluster, config, unless } = await findTestCluster();

describe.skipIf(cluster === undefined)(`existing pods${unless}`, () => {
  const namespace = `labrys-existing-${process.pid}`;
  const folder = testFolder('existing');
  afterAll(async () => {
    if (cluster) await removeNamespace(cluster, namespace);
  });

  test('the pods of a StatefulSet are changed by faults only, which end with the run', async () => {
    const { core, apps } = cluster!;
    const { signal } = new AbortController();
    const images = await prepareImages(cluster!, config, [], () => {}, signal);
    await core.createNamespace({ body: namespaceObject(namespace, 'existing') });
    const labels = { app: 'db' };
    await apps.createNamespacedStatefulSet({
      namespace,
      body: {
        metadata: { name: 'db' },
        spec: {
          serviceName: 'db',
          replicas: 2,
          podManagementPolicy: 'Parallel',
          selector: { matchLabels: labels },
          template: {
            metadata: { labels },
            spec: {
              terminationGracePeriodSeconds: 1,
              containers: [{ name: 'db', image: images.agent, command: ['sleep', '100000'] }],
            },
          },
        },
      },
    });
    const pods = async () => (await core.listNamespacedPod({ namespace })).items;
    await expect
      .poll(async () => (await pods()).filter(({ status }) => status?.containerStatuses?.[0]?.ready).length, {
        timeout: 60_000,
      })
      .toBe(2);
    const before = (await pods()).map(({ metadata }) => metadata?.uid);
    const open = () =>
      kubernetesRuntime({ ...config, namespace, selector: 'app=db' }).provision(
        {
          run: `existing-${process.pid}`,
          folder,
          nodes: ['n1', 'n2'],
          ports: { service: 7100 },
          recipe: () => ({ command: ['unused'] }),
          log: () => {},
        },
        signal,
      );
    const both = [
      { from: 'n1', to: 'n2' },
      { from: 'n2', to: 'n1' },
    ];
    {
      await using run = await open();
      const [n1, n2] = run.nodes as [Node, Node];
      await run.network.setCuts(both.slice(0, 1));
      expect(await run.network.probe(both)).toEqual([false, true]);
      await n2.kill();
      expect(await n2.exitStatus?.()).toMatchObject({ signal: 'SIGKILL' });
      await n2.start();
      expect(await n2.takeRestart?.()).toBeUndefined();
      await n1.kill();
      await expect.poll(() => n1.takeRestart?.()).toMatchObject({ signal: 'SIGKILL' });
      expect(await n2.state()).toBe('running');
      expect(n2.restartedBy).toBe('Kubernetes');
      expect(await run.network.probe(both)).toEqual([false, true]);
      await n1.clock?.set('wall', { offsetMs: 3_600_000 });
      expect((await n1.clock?.read())?.[0]?.wall.offsetMs).toBeCloseTo(3_600_000, -2);
      await n1.pause();
      expect(await n1.state()).toBe('paused');
    }
    expect((await pods()).map(({ metadata }) => metadata?.uid)).toEqual(before);
    await using again = await open();
    expect(await Promise.all(again.nodes.map((node) => node.state()))).toEqual(['running', 'running']);
    expect(await again.network.probe(both)).toEqual([true, true]);
    expect((await again.nodes[0]?.clock?.read())?.[0]?.wall.offsetMs).toBeCloseTo(0, -2);
  }, 300_000);
});
