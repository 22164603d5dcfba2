import { expect, test } from 'vitest';
import { argumentsOf } from '../support/shell-words.ts';
import { parseTest } from '../nightly/read-tests.ts';
import { reproduceCommand } from './reproduce-command.ts';

test('the command repeats all options that change the test, quoted for a shell', async () => {
  const line =
    "-w register --nemesis kill:leader --time 1m --nodes 5 --rate max --option a='b c' --option d=e --with keys=3 --bug stale-read " +
    '--outages --only-faults 1-3 --allow-crashes --stop-on-violation --check-budget 9s --seed 7';
  const { options } = await parseTest(argumentsOf(`x ${line} --results elsewhere --json --yes`));
  const command = reproduceCommand("./it's mine.ts", options);
  expect(command).toMatch(/^npx labrys test '\.\/it'\\''s mine\.ts' -w register /);
  expect(command).not.toMatch(/elsewhere|json|yes/);
  const again = await parseTest(argumentsOf(command).slice(3));
  const { results: _, json: __, yes: ___, ...tested } = options;
  expect(again.options).toMatchObject(tested);
});
