/** The name of the check that compares what the nodes report about themselves. */
export const NODE_REPORTS = 'reports of the nodes';
/** The same for the reports in their output. */
export const PRINTED_REPORTS = 'printed reports';

/** Whether the check of this name judges what the nodes tell about themselves: their reports, or the events of a specification. */
export const isCheckOfNodes = (name: unknown): boolean =>
  name === NODE_REPORTS || name === PRINTED_REPORTS || String(name).startsWith('specification ');

/** All that may be the name of a key in a node's report. Unlike an anomaly, a report is free text from the tested system. */
export const keysIn = (report: string): ReadonlySet<unknown> => new Set(report.split(/[\s,"]/));
