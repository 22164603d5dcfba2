/** The protocol kit's example system, whose nodes print whether they were given their initial data. */
import example from '../../kit/example/system.ts';
import type { System } from '../../system.ts';

export default {
  ...example,
  recipe(self, members, settings) {
    const { command, ...recipe } = example.recipe(self, members, settings);
    const script = 'cat "$0/creator" || echo none; exec "$@"';
    return {
      ...recipe,
      command: ['sh', '-c', script, self.data, ...command],
      initialData: ['sh', '-c', 'echo "created by $$" > creator'],
    };
  },
} satisfies System;
