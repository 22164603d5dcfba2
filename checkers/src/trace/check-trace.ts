import { contextOf, type CheckOptions } from '../check.ts';
import type { Anomaly, Verdict } from '../checker.ts';
import { extent } from '../extent.ts';
import { count, joinNames } from '../phrases.ts';
import { Budget, whyUnknown } from '../tools/budget.ts';
import { examplesAmong, verdictFrom } from '../verdict-from.ts';
import { stateText, type Specification, type TraceEvent } from './specification.ts';

/**
 * Checks recorded events against a specification. It searches for a behavior (a sequence of steps that the
 * specification allows) that contains exactly these events and satisfies all invariants. Each node's events must be
 * given in order. The search tries different interleavings of the nodes, starting with the order of the timestamps. The
 * option `nodes` defaults to the nodes that have events.
 *
 * A violation identifies the first event at which every behavior gets stuck. Its `operations` are the positions in
 * `events` of that event and of the last few before it. The verdict is `unknown` if there are no events, or if an event
 * refers to an action that the specification does not define. Errors thrown by the specification are propagated, and an
 * `Error` is thrown if the specification mutates a state.
 *
 * The method is trace validation, following Cirstea, Kuppe, Loillier and Merz (2024). If the timestamp order is a valid
 * behavior, the cost is the number of events times the size of a state. In the worst case, the cost for each key is the
 * product of the nodes' event counts.
 */
export function checkTrace<State>(
  specification: Specification<State>,
  events: readonly TraceEvent[],
  options: CheckOptions = {},
): Verdict {
  const { nodes = [...new Set(events.map(({ node }) => node))].toSorted() } = options;
  const { name, actions } = specification;
  const checker = `specification ${name}`;
  const misspelt = events.find(({ action }) => !Object.hasOwn(actions, action));
  if (misspelt) {
    const reason = `${misspelt.node} recorded the action ${misspelt.action}, but the specification has only ${joinNames(Object.keys(actions))}`;
    return verdictFrom(checker, { reason, reasonKind: 'unsupported operation', isSuspicious: true });
  }
  const budget = new Budget(contextOf(options));
  const byKey = Map.groupBy(inOrderOfTime(events), ({ event }) => event.key);
  const stuck: Stuck<State>[] = [];
  let reason =
    events.length === 0 ? 'no node recorded an event, so no violation could be observed' : undefined;
  for (const steps of byKey.values()) {
    const found = search(specification, steps, nodes, budget);
    if (!found) continue;
    if (budget.reason === undefined) {
      stuck.push(found);
      continue;
    }
    reason = whyUnknown({
      ...budget.reached(),
      after: `all events before ${describe(found.step)}${ofKey(found.step)}, which may be a violation`,
      advice: 'a key for each independent part, clockErrorMs, or fewer unrecorded steps',
    });
    break;
  }
  return verdictFrom(checker, {
    anomalies: examplesAmong(
      stuck.toSorted((a, b) => a.step.rank - b.step.rank),
      ({ step }) => [step.rank],
    ).map((each) => explain(specification, each)),
    reason,
    extents: extent(stuck.length, byKey.size, 'keys', 'violated the specification'),
    facts: { events: events.length, keys: byKey.size },
  });
}

/** How many bytes the search needs to store one visited state, not counting the string representation of that state. */
const POSITION_BYTES = 300;

/**
 * An event together with its index in the recorded trace (`index`) and its index when the events are sorted by
 * timestamp (`rank`).
 */
interface Step {
  readonly event: TraceEvent;
  readonly index: number;
  readonly time: number;
  readonly rank: number;
}

/** Sorts events by time. A node's events keep their order even if its clock goes backward. */
function inOrderOfTime(events: readonly TraceEvent[]): Step[] {
  const latest = new Map<string, number>();
  const timed = events.map((event, index) => {
    const time = Math.max(latest.get(event.node) ?? 0, typeof event.time === 'number' ? event.time : 0);
    latest.set(event.node, time);
    return { event, index, time };
  });
  return timed.toSorted((a, b) => a.time - b.time).map((step, rank) => ({ ...step, rank }));
}

/** A state that the search has reached, with the path that led to it. */
interface Position<State> {
  readonly state: State;
  /** For each node, how many of its events the search has matched to steps of the specification so far. */
  readonly taken: readonly number[];
  readonly before?: Position<State>;
  /**
   * The event that led to this state. It is absent if the state was reached by a transition that nodes do not record.
   */
  readonly step?: Step;
}

/**
 * Where the search got stuck. `step` is the first event that the specification cannot explain, and `at` is a state that
 * the search reached after explaining all earlier events.
 */
interface Stuck<State> {
  readonly step: Step;
  readonly at: Position<State>;
}

/**
 * Searches depth-first for an order in which the specification allows all the events of one key. Returns `undefined` if
 * it finds such an order, and otherwise the furthest point that it reached.
 */
function search<State>(
  specification: Specification<State>,
  steps: readonly Step[],
  nodes: readonly string[],
  budget: Budget,
): Stuck<State> | undefined {
  const { name, actions, clockErrorMs = Infinity } = specification;
  const byNode = [...Map.groupBy(steps, ({ event }) => event.node).values()];
  const isLegal = (state: State): boolean => brokenInvariant(specification, state) === undefined;
  const stack: Position<State>[] = specification
    .initial(nodes)
    .filter(isLegal)
    .map((state) => ({ state, taken: byNode.map(() => 0) }));
  if (stack.length === 0) throw new Error(`${name} has no initial state in which its invariants hold`);
  const visited = new Set<string>();
  let bytes = 0;
  let furthest: Stuck<State> = { step: steps[0], at: stack[0] };
  for (let at = stack.pop(); at && !budget.isExceeded(bytes); at = stack.pop()) {
    const { state, taken } = at;
    const text = stateText(state);
    const id = `${taken.join()} ${text}`;
    if (visited.has(id)) continue;
    visited.add(id);
    bytes += POSITION_BYTES + 2 * id.length;
    const pending = byNode
      .flatMap((own, node) => (taken[node] < own.length ? { node, step: own[taken[node]] } : []))
      .toSorted((a, b) => a.step.rank - b.step.rank);
    if (pending.length === 0) return undefined;
    const first = pending[0].step;
    if (first.rank > furthest.step.rank) furthest = { step: first, at };
    // Push the successors onto the stack in reverse order of preference. The search then tries the earliest event
    // first, later events next, and steps that no node records last.
    for (const next of specification.unrecorded?.(state) ?? [])
      if (isLegal(next)) stack.push({ state: next, taken, before: at });
    for (const { node, step } of pending.toReversed()) {
      if (step.time - first.time > clockErrorMs) continue;
      for (const next of actions[step.event.action](state, step.event))
        if (isLegal(next))
          stack.push({ state: next, taken: taken.with(node, taken[node] + 1), before: at, step });
    }
    if (stateText(state) !== text)
      throw new Error(`an action of ${name} changed the state ${text}; it must return a changed copy`);
  }
  return furthest;
}

function brokenInvariant<State>({ invariants = {} }: Specification<State>, state: State): string | undefined {
  return Object.keys(invariants).find((name) => !invariants[name](state));
}

/**
 * Limits on the length of an explanation. It shows at most this many preceding events, and at most this many characters
 * of the state.
 */
const SHOWN = { events: 6, characters: 400 };

function explain<State>(specification: Specification<State>, { step, at }: Stuck<State>): Anomaly {
  const { key, action } = step.event;
  const path: Step[] = [];
  for (let p: Position<State> | undefined = at; p; p = p.before) if (p.step) path.push(p.step);
  const last = path.slice(0, SHOWN.events).toReversed();
  const others = path.length > last.length ? [count(path.length - last.length, 'earlier event')] : [];
  const after = path.length > 0 ? `After ${joinNames([...others, ...last.map(describe)])}` : 'Initially';
  const text = stateText(at.state);
  const state = text.length > SHOWN.characters ? `${text.slice(0, SHOWN.characters)}…` : text;
  // The search got stuck here, so if the action is enabled, every state that it leads to must violate an invariant.
  const [invariant] = specification.actions[action](at.state, step.event).map((next) =>
    brokenInvariant(specification, next),
  );
  const why = invariant === undefined ? 'is not enabled' : `violates the invariant ${invariant}`;
  return {
    kind: invariant === undefined ? 'unexplained event' : 'broken invariant',
    key,
    operations: [...last, step].map(({ index }) => index),
    explanation: `No action of ${specification.name} explains ${describe(step)}${ofKey(step)}, in any order of the nodes’ events. ${after}, the state can be ${state}, in which ${action} ${why}.`,
  };
}

/** Describes an event for an explanation, as in `n2’s Vote {term: 3}`. */
function describe({ event }: Step): string {
  const { node, action, key: _, time: __, ...parameters } = event;
  return `${node}’s ${action}${Object.keys(parameters).length > 0 ? ` ${stateText(parameters)}` : ''}`;
}

function ofKey({ event: { key } }: Step): string {
  return key === undefined ? '' : ` on ${key}`;
}
