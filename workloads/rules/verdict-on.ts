import type { Anomaly, Extent, Verdict } from 'knossos-js';
import { examplesOf, verdictFrom } from 'knossos-js/authoring';

/** The verdict on one property of a protocol, with examples of its anomalies and their number. `explain` adds to each example. */
export function verdictOn(
  property: string,
  anomalies: readonly Anomaly[],
  extents: readonly Extent[] = [],
  explain = (example: Anomaly): Anomaly => example,
): Verdict {
  return verdictFrom(property, {
    anomalies: examplesOf(anomalies).map(explain),
    extents,
    facts: { anomalies: anomalies.length },
  });
}
