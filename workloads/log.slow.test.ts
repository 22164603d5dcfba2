import type { Key } from 'knossos-js';
import { workloadConformance } from './testing/conformance.ts';
import type { Reference } from './testing/simulate.ts';
import log, { type LogOps } from './log.ts';

/** Creates logs. With a mistake, every 100th append is lost or inserted before the last entry. */
function logs(mistake?: 'loses' | 'swaps'): Reference<LogOps> {
  const all = new Map<Key | undefined, number[]>();
  let appends = 0;
  return (key, f, input) => {
    const entries = all.get(key) ?? [];
    all.set(key, entries);
    if (f === 'read') return [...entries];
    const wrong = ++appends % 100 === 0 ? mistake : undefined;
    if (wrong === 'swaps') entries.splice(-1, 0, input as number);
    else if (wrong !== 'loses') entries.push(input as number);
    return undefined;
  };
}

const loses = { 'an acknowledged append is lost': () => logs('loses') };

workloadConformance(log, {
  reference: () => logs(),
  mistakes: { ...loses, 'two entries are swapped': () => logs('swaps') },
});
workloadConformance(log, { options: { mayBeStale: true }, reference: () => logs(), mistakes: loses });
