import { defineSystem } from 'labrys';
import replicas from '../../examples/replicas/system.ts';

/**
 * A script that crashes the node like a panicking Go program, after its first write and at each later start. The panic
 * message is followed by a lot of output.
 */
const AFTER_A_WRITE = `
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
(async () => {
  while (!existsSync('log')) await sleep(1000);
  console.error('panic: <index> out of range\\n\\ngoroutine 1 [running]:\\nmain.apply()\\n\\t/db.go:7' + '\\ngoroutine'.repeat(100));
  process.exit(2);
})();`;

export default defineSystem({
  ...replicas,
  options: {
    ...replicas.options,
    crash: { about: 'the nodes that crash, or `start` for all before they are ready', default: '' },
  },
  recipe(self, members, settings) {
    const { crash = '' } = settings.options;
    if (crash === 'start')
      return { command: ['node', '-e', 'setTimeout(() => { throw new RangeError("no port") }, 500)'] };
    const [node = '', ...words] = replicas.recipe(self, members, settings).command;
    const flags = crash.includes(self.name) ? ['--import', './crash.mjs'] : [];
    return { command: [node, ...flags, ...words], files: { 'crash.mjs': AFTER_A_WRITE } };
  },
});
