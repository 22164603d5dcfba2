import { faultConformance } from '../../../nemesis/testing/conformance.ts';
import { memoryTestbed } from '../../../nemesis/testing/memory-testbed.ts';
import etcd20418 from './etcd-20418.ts';

faultConformance(etcd20418, async () => memoryTestbed(3), {
  capabilities: new Set(['pause', 'cut', 'shape']),
});
