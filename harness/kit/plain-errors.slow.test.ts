import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { simulatedTrial } from './testing/simulated-trial.ts';

const system = fileURLToPath(new URL('./testing/throwing-system.ts', import.meta.url));

test.each([1, 2, 3])(
  'plain errors before, during and after an operation are unknown outcomes, and no violation (%i)',
  async (seed) => {
    const trial = { nemesis: 'kill,partition', time: '20s' };
    const { verdicts, violations, missingEvidence, nodeErrors } = await simulatedTrial(system, trial, seed);
    expect(verdicts).toMatchObject([{ checker: 'linearizable', valid: true }]);
    expect({ violations, missingEvidence }).toEqual({ violations: [], missingEvidence: [] });
    for (const moment of ['was not begun', 'goes on', 'is complete'])
      expect(nodeErrors.filter((line) => line.includes(moment)).length).toBeGreaterThan(10);
  },
);
