import { expect, test } from 'vitest';
import type { Result } from '../../harness/record/result.ts';
import { commandPath } from '../../harness/support/command-path.ts';
import { argumentsOf } from '../../harness/support/shell-words.ts';
import { outcomeOf, type PublishedBug, publishedBugs, testOf } from '../reference/published-bugs-data.ts';
import { labrys, noNamespaces, scratch, unless } from './labrys.ts';

// Of the bugs in docs/results/published-bugs.md, this one is the quickest to test in both the affected and the fixed
// version of its system. test/reference/published-bugs.config.ts tests the others nightly.
const bug = publishedBugs().find(({ id }) => id === 'etcd-15220') as PublishedBug;
// Both versions come from stable releases of Debian. The fixed version in the track record comes from Debian sid, which
// may replace it at any time.
const versions = [bug.affected, '3.5.16'];
const missing = ['apt-get', 'dpkg-deb'].find((command) => commandPath(command) === undefined);
const unavailable = noNamespaces ?? (missing && `${missing} is needed to install the versions`);

test.skipIf(unavailable)(
  unless(unavailable, 'a swarm finds a published bug in the affected version, and the fixed version passes'),
  { tags: 'exhaustive', timeout: 300_000 },
  async () => {
    using results = scratch();
    const outcomes: string[] = [];
    for (const version of versions) {
      // Watchers do not compact the store here, because that could reach another bug in 3.5.16 (etcd-io/etcd#19179).
      const options = [
        '--with',
        'trim=0',
        '--time',
        '10s',
        '--seed',
        '1',
        '--json',
        '--results',
        results.path,
      ];
      const { stdout } = await labrys('test', ...argumentsOf(testOf(bug, version)), ...options);
      const result = JSON.parse(stdout) as Result;
      outcomes.push(`${outcomeOf(bug, result)}: ${result.sentence}`);
    }
    expect(outcomes).toEqual([expect.stringMatching(/^found: /), expect.stringMatching(/^pass: /)]);
  },
);
