/** The cells in which Labrys does not yet give the expected result. The test fails when one of them does, so that it is removed here. */

export interface Gap {
  /** The titles of the rows, such as `watch --with events=coalesced`. */
  readonly rows: readonly string[];
  /** The names of the cells in each of them, such as `lose, rarely` or `only-primary`. */
  readonly cells: readonly string[];
  /** What Labrys says instead, and why. */
  readonly reason: string;
}

export const GAPS: readonly Gap[] = [];

export const isGap = (row: string, cell: string): boolean =>
  GAPS.some(({ rows, cells }) => rows.includes(row) && cells.includes(cell));
