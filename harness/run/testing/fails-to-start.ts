/** The protocol kit's example system, with an option that makes its setup fail as if the environment were to blame. */
import example from '../../kit/example/system.ts';
import type { System } from '../../system.ts';

export default {
  ...example,
  options: { ...example.options, start: { about: 'whether the setup fails', default: 'works' } },
  async setup(nodes, context) {
    if (context.settings.options['start'] === 'fails') throw new Error('the port is taken');
    await example.setup?.(nodes, context);
  },
} satisfies System;
