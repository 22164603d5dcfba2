// The replicated state machine, which holds lists of values and the ids of recent requests.

/** The number of log entries for which the id of a request is remembered. */
export const REQUEST_WINDOW = 400;

export class State {
  /** The sequence number of the last entry that was applied. */
  seq = 0;
  /** The elements of each list. An element is a pair of a value and the sequence number that appended it. */
  lists = new Map();
  /** The sequence number and time of each recent request, by its id, oldest first. */
  requests = new Map();

  apply({ seq, id, time, appends }) {
    for (const [key, value] of appends) {
      if (!this.lists.has(key)) this.lists.set(key, []);
      this.lists.get(key).push([value, seq]);
    }
    this.seq = seq;
    this.requests.set(id, { seq, time });
    for (const [oldId, old] of this.requests) {
      if (old.seq > seq - REQUEST_WINDOW) break;
      this.requests.delete(oldId);
    }
  }

  /** Returns the results of a transaction that runs directly after the entry `seq`. The state does not change. */
  evaluate(steps, seq) {
    const own = [];
    return steps.map(([f, key, value]) => {
      if (f === 'append') {
        own.push([key, value]);
        return [f, key, value];
      }
      const stored = (this.lists.get(key) ?? [])
        .filter((element) => element[1] <= seq)
        .map(([found]) => found);
      return [f, key, [...stored, ...own.filter(([other]) => other === key).map(([, added]) => added)]];
    });
  }

  /** Returns a copy of the state that can be serialized as JSON. */
  dump() {
    const lists = [...this.lists].map(([key, elements]) => [key, [...elements]]);
    return { seq: this.seq, lists, requests: [...this.requests] };
  }

  restore({ seq, lists, requests }) {
    this.seq = seq;
    this.lists = new Map(lists);
    this.requests = new Map(requests);
  }
}
