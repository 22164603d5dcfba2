import type { V1Node, V1Taint } from '@kubernetes/client-node';
import { expect, test } from 'vitest';
import type { KubernetesConfig } from '../../../config.ts';
import { mayGetPods } from './pod-settings.ts';

const machine = (ready: string, ...taints: V1Taint[]): V1Node => ({
  metadata: { labels: { pool: 'tests' } },
  spec: { taints },
  status: { conditions: [{ type: 'Ready', status: ready }] },
});
const tainted = machine('True', { key: 'use', value: 'tests', effect: 'NoSchedule' });

test.each<[string, boolean, V1Node, KubernetesConfig]>([
  ['is ready', true, machine('True'), {}],
  ['does not answer', false, machine('Unknown'), {}],
  ['has the selected label', true, machine('True'), { nodeSelector: { pool: 'tests' } }],
  ['has another label', false, machine('True'), { nodeSelector: { pool: 'web' } }],
  ['has a taint', false, tainted, {}],
  ['has a tolerated taint', true, tainted, { tolerations: [{ key: 'use', value: 'tests' }] }],
  ['has a taint, and all are tolerated', true, tainted, { tolerations: [{ operator: 'Exists' }] }],
  ['has a taint with another value', false, tainted, { tolerations: [{ key: 'use', value: 'web' }] }],
  [
    'has a taint with another effect',
    false,
    tainted,
    { tolerations: [{ operator: 'Exists', effect: 'NoExecute' }] },
  ],
  ['has a taint, and maybe existing pods', true, tainted, { selector: 'app=db' }],
])('a machine that %s needs the images: %s', (_, expected, one, config) => {
  expect(mayGetPods(one, config)).toBe(expected);
});
