import type { StateEvent } from '../system.ts';
import type { Host } from './kit.ts';
import { summaryOf } from './report-log.ts';

/** The methods of a host with which a node publishes its state. `add` receives each change, at the time `now()` in ns. */
export function stateEvents(
  now: () => number,
  add: (event: StateEvent) => void,
): Pick<Host, 'report' | 'logEnds' | 'stores'> {
  return {
    report({ role, term }) {
      add(['role', '', role, now()]);
      add(['term', '', term === undefined ? null : String(term), now()]);
    },
    logEnds: (position) => add(['log', '', String(position), now()]),
    stores: (key, value) => add(['value', String(key ?? ''), textOf(value), now()]),
  };
}

/** Of a longer list, only the last elements are recorded. */
const MAX_ELEMENTS = 8;

function textOf(value: unknown): string {
  if (value === null || value === undefined) return 'nothing';
  if (typeof value === 'string') return value;
  if (!Array.isArray(value)) return summaryOf(value);
  const last = value.slice(-MAX_ELEMENTS).map(textOf).join(' ');
  return value.length > MAX_ELEMENTS ? `[… ${last}] ${value.length} in all` : `[${last}]`;
}
