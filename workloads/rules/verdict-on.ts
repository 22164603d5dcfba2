import type { Anomaly, Extent, Verdict } from 'knossos-js';
import { examplesOf, verdictFrom } from 'knossos-js/authoring';

/** The verdict on one property of a protocol, with examples of its anomalies and their number. */
export function verdictOn(
  property: string,
  anomalies: readonly Anomaly[],
  extents: readonly Extent[] = [],
): Verdict {
  return verdictFrom(property, {
    anomalies: examplesOf(anomalies),
    extents,
    facts: { anomalies: anomalies.length },
  });
}
