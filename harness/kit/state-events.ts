import type { StateEvent } from '../system.ts';
import type { Host } from './kit.ts';
import { summaryOf } from './report-log.ts';

/**
 * Returns the host methods with which a node publishes its state. Each change is passed to `add`, with the time from
 * `now()` in ns.
 */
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

/** The maximum number of list elements that are recorded. If a list is longer, only its last elements are kept. */
const MAX_ELEMENTS = 8;

function textOf(value: unknown): string {
  if (value === null || value === undefined) return 'null';
  if (typeof value === 'string') return value;
  if (!Array.isArray(value)) return summaryOf(value);
  const last = value.slice(-MAX_ELEMENTS).map(textOf).join(' ');
  return value.length > MAX_ELEMENTS ? `[… ${last}] ${value.length} in all` : `[${last}]`;
}
