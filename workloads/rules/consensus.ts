import {
  combine,
  ILLEGAL,
  type Anomaly,
  type Checker,
  type Verdict,
  type History,
  type Key,
  type Model,
  type Operations,
} from 'knossos-js';
import {
  asKey,
  decode,
  defineChecker,
  explained,
  extentsByKind,
  FAIL,
  forms,
  INFO,
  OK,
  passive,
  phrase,
  print,
  rowsByKey,
  withPossibleStates,
} from 'knossos-js/authoring';
import { verdictOn } from './verdict-on.ts';

/**
 * Returns a checker for consensus, with one instance per key. `propose v` returns the decided value. `learned` returns
 * the decision that one node has learned, or null.
 *
 * ```
 *   agreement   all decisions are equal            propose 1 → 1, propose 2 → 2
 *   validity    the decided value was proposed     propose 1 → 7
 *   integrity   a node decides at most once        n1 learned 1, and later 2
 * ```
 *
 * Termination is not checked, because no algorithm can guarantee it (Fischer, Lynch & Paterson 1985). Instead, the
 * verdict's `facts` report the number of unanswered proposals and the latency of the others. The check makes one pass
 * and takes linear time. Each value should be proposed only once, because the validity check is weaker otherwise.
 */
export function consensus<Ops extends Operations = Operations>(): Checker<Ops> {
  return defineChecker({
    name: 'consensus',
    operations: {
      propose: {
        values: ({ input, output }) => [
          ['written', input],
          ['read', output],
        ],
      },
      learned: forms.READ,
    },
    bytesPerOperation: 100,
    isSafety: true,
    check,
  });
}

/** A decision that a client received. */
interface Decision {
  readonly id: number;
  readonly value: unknown;
  /** The node that had learned the decision, or undefined if the decision is the result of a proposal. */
  readonly node: string | undefined;
  readonly call: number;
  readonly return: number;
}

interface Instance {
  readonly key: Key;
  /**
   * Maps each proposed value to the id of its `propose` operation. Only proposals that may have taken effect are
   * included.
   */
  readonly proposed: ReadonlyMap<string, number>;
  /** The operation ids of the failed proposals, indexed by the proposed value. */
  readonly rejected: ReadonlyMap<string, number>;
  /** The decisions that clients received, in the order of their calls. */
  readonly decisions: readonly Decision[];
}

function check(history: History): Verdict {
  const rules = Object.entries({ agreement, validity, integrity });
  const found = rules.map((): Anomaly[] => []);
  let instances = 0;
  let decided = 0;

  for (const instance of instancesOf(history)) {
    for (const [i, [, rule]] of rules.entries()) {
      const anomaly = rule(instance, history);
      if (anomaly) found[i]?.push(anomaly);
    }
    if (instance.decisions.length > 0) decided++;
    instances++;
  }
  const parts = rules.map(([promise], i) => ({
    ...verdictOn(promise, found[i], extentsByKind(found[i], decided, 'decisions', EFFECTS), (example) =>
      withPossibleStates(example, history, decidedValue),
    ),
    ...(found[i].length > 0 && { disproves: ['consensus'] }),
  }));
  return { ...combine('consensus', parts), facts: { instances, decided, ...proposalFacts(history) } };
}

/**
 * A model whose state is the decided value of one consensus instance, as a string. If the instance is still undecided,
 * any operation that returns a decision is treated as making that decision.
 */
const decidedValue: Model<Operations, string | null> = {
  name: 'decision',
  initial: null,
  step(decided, { output, outcome }) {
    if (outcome !== 'ok' || output === null || output === undefined) return decided;
    return decided === null || decided === print(output) ? print(output) : ILLEGAL;
  },
  describe: (decided) => decided ?? 'undecided',
};

/**
 * Maps each kind of anomaly to a phrase for the verdict's message. The phrase says what happened to the affected
 * decisions.
 */
const EFFECTS = {
  disagreement: 'differed between clients or nodes',
  'decided twice': passive('changed later'),
  'decision without a proposal': 'had never been proposed',
};

function agreement({ key, decisions }: Instance, history: History): Anomaly | undefined {
  const first = decisions.toSorted((a, b) => a.return - b.return)[0];
  const other = decisions.find(({ value }) => first && print(value) !== print(first.value));
  if (!first || !other) return undefined;
  return {
    kind: 'disagreement',
    key,
    operations: [first.id, other.id].toSorted((a, b) => a - b),
    ...explained(
      phrase`Two values were decided for ${asKey(key)}: ${describeDecision(first, history)}, and ${describeDecision(other, history)}.`,
    ),
  };
}

function validity({ key, proposed, rejected, decisions }: Instance, history: History): Anomaly | undefined {
  for (const decision of decisions) {
    const name = print(decision.value);
    const proposal = proposed.get(name);
    if (proposal !== undefined && history.call[proposal] < decision.return) continue;
    const rejectedId = rejected.get(name);
    const reason =
      proposal !== undefined
        ? 'which was not proposed until later'
        : rejectedId === undefined
          ? 'which no client had proposed'
          : 'although that proposal had failed';
    const proposalId = proposal ?? rejectedId;
    return {
      kind: 'decision without a proposal',
      key,
      operations: [...(proposalId === undefined ? [] : [proposalId]), decision.id].toSorted((a, b) => a - b),
      ...explained(phrase`For ${asKey(key)}, ${describeDecision(decision, history)}, ${reason}.`),
    };
  }
  return undefined;
}

/**
 * Checks that a node decides at most once. Two different decisions on one node also violate agreement, but are easier
 * to understand when they are reported as a changed decision.
 */
function integrity({ key, decisions }: Instance, history: History): Anomaly | undefined {
  const before = new Map<string, Decision>();
  for (const decision of decisions) {
    if (decision.node === undefined) continue;
    const earlier = before.get(decision.node);
    if (!earlier) before.set(decision.node, decision);
    else if (print(earlier.value) !== print(decision.value))
      return {
        kind: 'decided twice',
        key,
        operations: [earlier.id, decision.id],
        ...explained(
          phrase`${decision.node} decided twice for ${asKey(key)}: ${describeDecision(earlier, history)}, and ${describeDecision(decision, history)}.`,
        ),
      };
  }
  return undefined;
}

function describeDecision({ id, value, node }: Decision, history: History): string {
  const time = history.returnTime[id];
  const when = Number.isFinite(time) ? ` at ${(time / 1e9).toFixed(3)} s` : '';
  const client = `client ${history.process[id]}`;
  return node === undefined
    ? `${client} received ${print(value)}${when}`
    : `${node} returned ${print(value)} to ${client}${when}`;
}

function* instancesOf(history: History): Generator<Instance> {
  const propose = history.names.indexOf('propose');
  for (const { key, rows } of rowsByKey(history)) {
    if (key < 0) continue;
    const proposed = new Map<string, number>();
    const rejected = new Map<string, number>();
    const decisions: Decision[] = [];
    for (const id of rows) {
      const isProposal = history.f[id] === propose;
      const input = print(decode(history.input[id], history.values));
      if (isProposal) (history.outcome[id] === FAIL ? rejected : proposed).set(input, id);
      const value = history.outcome[id] === OK ? decode(history.output[id], history.values) : null;
      if (value === null || value === undefined) continue;
      decisions.push({
        id,
        value,
        node: isProposal ? undefined : history.nodes[history.node[id]],
        call: history.call[id],
        return: history.return[id],
      });
    }
    yield { key: history.keys[key], proposed, rejected, decisions };
  }
}

/** Returns how many proposals were and were not answered, and the latency of the answered proposals. */
function proposalFacts(history: History): Record<string, number> {
  const propose = history.names.indexOf('propose');
  const latenciesMs: number[] = [];
  let unanswered = 0;
  for (let id = 0; id < history.length; id++) {
    if (history.f[id] !== propose) continue;
    if (history.outcome[id] === OK) latenciesMs.push((history.returnTime[id] - history.callTime[id]) / 1e6);
    else if (history.outcome[id] === INFO) unanswered++;
  }
  const sorted = Float64Array.from(latenciesMs).sort();
  const at = (q: number): number =>
    Math.round(sorted[Math.min(sorted.length - 1, Math.floor(q * sorted.length))] ?? 0);
  return {
    'proposals answered': latenciesMs.length,
    'proposals without an answer': unanswered,
    'ms to an answer, median': at(0.5),
    'ms to an answer, 99 %': at(0.99),
  };
}
