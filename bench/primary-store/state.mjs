/** The number of recent entries whose outcomes are remembered, so that repeated requests can be recognized. */
export const REMEMBERED = 200;

/** The replicated state: the values, and the outcomes of recent requests, as of the entry numbered `position`. */
export class State {
  position = 0;
  values = new Map();
  outcomes = new Map();

  /** Applies the next entry. The entry of a failed compare-and-set only records its outcome. */
  apply({ position, id, key, value, ok }) {
    this.position = position;
    if (ok && value === null) this.values.delete(key);
    else if (ok) this.values.set(key, value);
    this.outcomes.set(id, ok);
    if (this.outcomes.size > REMEMBERED) this.outcomes.delete(this.outcomes.keys().next().value);
  }

  /** Returns the records of a snapshot. The last record shows that the snapshot is complete. */
  toRecords() {
    return [
      { type: 'start', position: this.position },
      ...Array.from(this.outcomes, ([id, ok]) => ({ type: 'outcome', id, ok })),
      ...Array.from(this.values, ([key, value]) => ({ type: 'value', key, value })),
      { type: 'end' },
    ];
  }

  /** Builds a state from the records of a snapshot. */
  static fromRecords(records) {
    const state = new State();
    for (const record of records) {
      if (record.type === 'start') state.position = record.position;
      if (record.type === 'outcome') state.outcomes.set(record.id, record.ok);
      if (record.type === 'value') state.values.set(record.key, record.value);
    }
    return state;
  }
}
