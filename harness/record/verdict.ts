/**
 * Schemas for the knossos-js types that appear in `result.json`. The fields are documented on the types in knossos-js.
 */
import type * as knossos from 'knossos-js';
import * as v from 'valibot';
import {
  figure,
  flag,
  fromZero,
  list,
  mapOf,
  number,
  oneOf,
  recordOf,
  string,
  type Schema,
} from '../support/schema.ts';

export const Key: Schema<knossos.Key> = v.union([string, number], 'text or a number');

/** A part of a sentence, which is either plain text or a mention of something such as a key or a value. */
export const Part: Schema<knossos.Part> = v.union(
  [
    string,
    recordOf<knossos.Mention>({
      kind: oneOf('transaction', 'key', 'value', 'answer', 'model', 'quote'),
      text: string,
      operation: v.optional(number),
    }),
  ],
  'text or a mention',
);

export const Precedence = recordOf<knossos.Precedence>({
  from: number,
  to: number,
  kind: string,
  reason: string,
  reasonParts: v.optional(list(Part)),
});

const PossibleStates = recordOf<knossos.PossibleStates>({
  operation: v.optional(number),
  edge: v.optional(oneOf('call', 'return')),
  states: list(string),
  count: number,
  change: v.optional(string),
});

export const Anomaly = recordOf<knossos.Anomaly>({
  kind: string,
  key: v.optional(Key),
  offsets: v.optional(list(number)),
  operations: list(number),
  impossible: v.optional(number),
  since: v.optional(number),
  canBe: v.optional(list(PossibleStates)),
  subject: v.optional(string),
  longestOrder: v.optional(
    recordOf<NonNullable<knossos.Anomaly['longestOrder']>>({
      operations: list(number),
      lastChanges: list(string),
      state: string,
    }),
  ),
  explanation: string,
  explanationParts: v.optional(list(Part)),
  summary: v.optional(string),
  summaryParts: v.optional(list(Part)),
  cycle: v.optional(list(Precedence)),
  chain: v.optional(
    list(
      recordOf<knossos.ChainStep>({
        operation: number,
        text: string,
        readFrom: list(number),
        missed: list(number),
      }),
    ),
  ),
  rule: v.optional(string),
  forbiddenBy: v.optional(string),
});

export const Extent = recordOf<knossos.Extent>({
  affected: number,
  total: number,
  of: string,
  effect: string,
  effectOnOne: v.optional(string),
  atLeast: v.optional(flag),
  comparesNodes: v.optional(flag),
  kinds: v.optional(list(string)),
  example: v.optional(Anomaly),
});

export const Histogram = recordOf<knossos.Histogram>({
  name: string,
  unit: string,
  bars: list(recordOf<knossos.Histogram['bars'][number]>({ upTo: figure, count: fromZero })),
});

export const Order = recordOf<knossos.Order>({ key: v.optional(Key), operations: list(number) });

export const Verdict: Schema<knossos.Verdict> = recordOf<knossos.Verdict>({
  checker: string,
  valid: v.union([flag, v.literal('unknown')], 'true, false or unknown'),
  reason: v.optional(string),
  reasonKind: v.optional(oneOf('malformed operation', 'unsupported operation')),
  isSuspicious: v.optional(flag),
  disproves: v.optional(list(string)),
  anomalies: list(Anomaly),
  allowed: v.optional(list(Anomaly)),
  isMapDeferred: v.optional(flag),
  extents: v.optional(list(Extent)),
  unseen: v.optional(Extent),
  facts: mapOf(v.union([string, figure], 'text or a number')),
  histograms: v.optional(list(Histogram)),
  proof: v.optional(list(Order)),
  parts: v.optional(list(v.lazy(() => Verdict))),
});

export const MapLine = recordOf<knossos.MapLine>({
  promise: string,
  proof: oneOf('proven', 'refuted', 'unknown'),
  by: string,
  k: v.optional(number),
  deltaMs: v.optional(number),
  reason: v.optional(string),
});
