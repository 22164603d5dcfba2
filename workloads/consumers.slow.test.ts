import type { Key } from 'knossos-js';
import consumers, { type ConsumerOps } from './consumers.ts';
import { workloadConformance } from './testing/conformance.ts';
import type { Reference } from './testing/simulate.ts';

/**
 * Creates logs that each track a committed offset. `mistake` selects a bug. Some of the bugs affect only every 20th
 * commit.
 */
function logs(
  mistake?: 'commits too much' | 'commits to all logs' | 'loses an entry',
): Reference<ConsumerOps> {
  const all = new Map<Key | undefined, number[]>();
  const committed = new Map<Key | undefined, number>();
  let commits = 0;
  return (key, f, input) => {
    const entries = all.get(key) ?? [];
    all.set(key, entries);
    if (f === 'append') {
      if (mistake !== 'loses an entry' || entries.length !== 50) entries.push(input as number);
      else all.set(key, [...entries, 0]);
    }
    if (f === 'read') return [...entries];
    if (f === 'resume') return entries.slice(committed.get(key) ?? 0).slice(0, 5);
    if (f !== 'commit') return undefined;
    const next = entries.indexOf(input as number) + 1;
    const isWrong = ++commits % 20 === 0;
    committed.set(key, isWrong && mistake === 'commits too much' ? next + 3 : next);
    if (isWrong && mistake === 'commits to all logs')
      for (const other of all.keys()) committed.set(other, next);
    return undefined;
  };
}

workloadConformance(consumers, {
  options: { within: 0 },
  reference: () => logs(),
  mistakes: {
    'a commit includes later entries': () => logs('commits too much'),
    'a commit applies to all logs': () => logs('commits to all logs'),
    'an acknowledged append is lost': () => logs('loses an entry'),
  },
});

workloadConformance(consumers, {
  options: { within: 0, perLog: 60, read: 0.2, commit: 0.15 },
  reference: () => logs(),
  mistakes: {
    'a commit in a log that is replaced includes later entries': () => logs('commits too much'),
    'an append to a log that is replaced is lost': () => logs('loses an entry'),
  },
});
