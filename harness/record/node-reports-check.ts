/** The name of the check that compares what the nodes report about themselves. */
export const NODE_REPORTS = 'reports of the nodes';
