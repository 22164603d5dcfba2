import { expect, test } from 'vitest';
import { variedOptions, variedSettings } from './variations.ts';

test('a plan that disables a kind of scan also disables compilation, which would overload the machine', () => {
  const plans = (variedOptions['plans']?.choices ?? []).map((plan) =>
    variedSettings({ options: { plans: plan } }),
  );
  const disabling = plans.filter((settings) =>
    Object.keys(settings).some((name) => name.startsWith('enable_')),
  );
  expect(new Set(disabling.map((settings) => settings['jit']))).toEqual(new Set(['off']));
});
