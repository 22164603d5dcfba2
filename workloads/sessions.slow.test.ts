import type { Key } from 'knossos-js';
import { workloadConformance } from './testing/conformance.ts';
import type { Reference } from './testing/simulate.ts';
import sessions, { type SessionOps } from './sessions.ts';

/** Creates registers. With a flaw, every 50th read returns `null` or the previous value, or deletes have no effect. */
function store(flaw?: 'forgets' | 'goes back' | 'keeps deleted'): Reference<SessionOps> {
  const held = new Map<Key | undefined, (number | null)[]>();
  let reads = 0;
  return (key, f, input) => {
    const values = held.get(key) ?? [];
    held.set(key, values);
    if (f === 'write') return void values.push(input as number);
    if (f === 'delete') return flaw === 'keeps deleted' ? undefined : void values.push(null);
    const isFaulty = ++reads % 50 === 0;
    if (flaw === 'forgets' && isFaulty) return null;
    return values.at(flaw === 'goes back' && isFaulty ? -2 : -1) ?? null;
  };
}

workloadConformance(sessions, {
  options: { sticky: true, within: 500 },
  reference: () => store(),
  mistakes: {
    'a value is lost': () => store('forgets'),
    'a read returns an older value': () => store('goes back'),
    'a deleted key stays': () => store('keeps deleted'),
  },
});
