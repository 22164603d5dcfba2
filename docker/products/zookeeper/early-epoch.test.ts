import { faultConformance } from '../../../nemesis/testing/conformance.ts';
import { memoryTestbed } from '../../../nemesis/testing/memory-testbed.ts';
import earlyEpoch from './early-epoch.ts';

faultConformance(earlyEpoch, async () => memoryTestbed(3), {
  capabilities: new Set(['pause', 'kill', 'cut', 'shape']),
});
