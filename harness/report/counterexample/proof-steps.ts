import { printJson } from 'knossos-js/results';
import type { ShownOperation } from '../../record/result.ts';
import { html, type Html } from '../markup/html.ts';
import { ruleOf, sessionOf } from './chain.ts';
import { linkOf, replyOf, type Proof } from './proof.ts';
import { surroundings, type ProofStep } from './surroundings.ts';
import {
  formatInvocation,
  formatKeyInSentence,
  formatTime,
  formatName,
  revealsState,
  plural,
  formatDuration,
} from '../format.ts';
import type { Annotation } from '../../record/annotations.ts';

/** The maximum length of a description of possible states, in characters. */
const STATES = 160;

export function proofSteps(proof: Proof, annotations: readonly Annotation[]): ProofStep[] {
  if (proof.chain.length > 0) return chainSteps(proof, annotations);
  return [
    ...surroundings(proof, annotations),
    ...givenStates(proof),
    ...proof.operations.map((operation) => stepOf(operation, proof)),
  ].toSorted((a, b) => a.at - b.at);
}

/**
 * Returns the explanation of a causal chain as a list of steps. The operations appear in the order of their numbers.
 * Between them, unnumbered steps describe faults and say when a session switched nodes.
 */
function chainSteps(proof: Proof, annotations: readonly Annotation[]): ProofStep[] {
  const others = proof.operations
    .filter((operation) => linkOf(proof, operation) === undefined)
    .map((operation) => ({
      at: operation.call,
      text: html`Needed to rule out other writes: session ${sessionOf(operation)} got
      ${replyOf(proof, operation)} for ${invocation(operation)}.`,
    }));
  const events = [...surroundings(proof, annotations), ...others]
    .toSorted((a, b) => a.at - b.at)
    .map((step) => ({ ...step, isAside: true }));
  const until = (time: number): ProofStep[] => events.splice(0, events.filter(({ at }) => at <= time).length);
  const steps = proof.chain.flatMap(({ operation, text, move }): ProofStep[] => {
    const { call: at, node, outcome } = operation;
    const answered =
      node !== undefined &&
      (outcome === 'ok'
        ? html`<b>${formatName(node)}</b> responded`
        : html`sent to <b>${formatName(node)}</b>`);
    const moved =
      move && html`Session ${sessionOf(operation)} moves from <b>${move.from}</b> to <b>${move.to}</b>.`;
    return [
      ...until(at),
      ...(moved ? [{ at, isUntimed: true, isAside: true, text: moved }] : []),
      {
        at,
        text: html`${text}${answered && html` <span class="quiet">(${answered})</span>`}`,
        ...(operation === proof.impossible && { kind: 'impossible' }),
      },
    ];
  });
  return [...steps, ...events];
}

/** Returns the concluding sentence that appears below the steps. */
export function conclusion({ operations, counterexample, object, chain }: Proof): Html {
  if (chain.length > 0) return html`${ruleOf(counterexample)}`;
  const { anomaly, omitted } = counterexample;
  const { explanation, summary = explanation, cycle = [] } = anomaly;
  // Repeat the explanation only if it says more than the verdict already does.
  const saysMore = summary !== explanation || cycle.length > 0;
  const length = omitted === undefined ? operations.length : anomaly.operations.length;
  const subject = length === 1 ? 'This operation shows' : `These ${plural(length, 'operation')} show`;
  // Claim that no valid order exists only if the anomaly is about the order of operations. Some anomalies are not, such
  // as a transaction that remains in doubt.
  const claim =
    anomaly.since !== undefined
      ? `Starting from these states, ${length === 1 ? 'this response is impossible' : `no order of these ${plural(length, 'operation')} explains all responses`}, no matter which other operations took effect.`
      : object !== undefined && length > 1
        ? `No order of these ${plural(length, 'operation')} explains all responses.`
        : `${subject} the anomaly “${formatName(anomaly.kind, 80)}”.`;
  return html`${omitted !== undefined && `${omitted} `}${claim}${saysMore && ` ${explanation}`}`;
}

/**
 * Returns the sentences that tell the reader which values the object can have, in cases where this does not follow from
 * the operations shown. They are needed at the start of the counterexample, and wherever it omits operations.
 */
function givenStates({ object, stateChanges }: Proof): ProofStep[] {
  return stateChanges.flatMap(({ from, states, count, cause }, i) =>
    cause !== undefined || object === undefined
      ? []
      : {
          at: from,
          isUntimed: true,
          text: html`${i === 0 ? 'Initially,' : 'After other operations,'} ${object.subject} can be
          ${object.formatStates(states, STATES, count)}.`,
        },
  );
}

function stepOf(operation: ShownOperation, proof: Proof): ProofStep {
  if (operation === proof.impossible)
    return {
      at: operation.return ?? operation.call,
      text: html`${response(operation, proof)}${origin(operation, proof)}.${delay(proof)}`,
      kind: 'impossible',
    };
  if (operation.outcome === 'info' || operation.return === undefined)
    return {
      at: operation.call,
      text: html`Client ${operation.process} invokes ${invocation(operation)}${on(operation)} and gets no
      response. It may take effect at any later time.${newStates(operation, proof)}`,
    };
  return {
    at: operation.return,
    text: html`${response(operation, proof)}.${newStates(operation, proof)}`,
  };
}

/** Describes a completed operation, as in `Client 24 runs write 15 to x246 and gets ok from n5`. */
function response(operation: ShownOperation, proof: Proof): Html {
  const reply = replyOf(proof, operation);
  const node = operation.node === undefined ? '' : html` from <b>${formatName(operation.node)}</b>`;
  return operation.f === 'read' && (operation.input ?? null) === null
    ? html`Client ${operation.process} reads${key(operation)}${node} and gets <b>${reply}</b>`
    : html`Client ${operation.process} runs ${invocation(operation)} and gets <b>${reply}</b>${node}`;
}

/**
 * Returns a phrase that says where an operation's result came from, such as `, which none of these operations wrote`.
 */
function origin(operation: ShownOperation, { operations, decimals, counterexample }: Proof): Html | '' {
  // The value that an operation wrote can be determined only for a register. If the anomaly's `since` field is set, the
  // object is not a register, so do not say where the value came from.
  if (counterexample.anomaly.since !== undefined) return '';
  const returned = printJson(operation.output);
  const source = operations.find((other) => other !== operation && printJson(writtenBy(other)) === returned);
  if (returned === '' || !revealsState(operation)) return '';
  // A counterexample that consists only of reads has omitted the corresponding writes. It would then be misleading to
  // point out that none of its operations wrote the value.
  const omitsWrites = operations.length > 1 && operations.every(({ f }) => f === 'read');
  if (source === undefined)
    return operation.f === 'read' && typeof operation.output !== 'object' && !omitsWrites
      ? html`, which none of these operations wrote`
      : '';
  if (operation.return !== undefined && source.call > operation.return)
    return html`, ${formatDuration(source.call - operation.return)} before client ${source.process} began
    ${invocation(source)}`;
  if (source.return === undefined)
    return html`, the value of client ${source.process}’s unanswered ${formatName(source.f)}`;
  return html`, the value of client ${source.process}’s ${formatName(source.f)} that
  ${source.outcome === 'fail' ? 'failed' : 'completed'} at ${formatTime(source.return, decimals)}`;
}

/**
 * Returns the value that an operation writes. For a compare-and-set, this is the new value, or undefined if the
 * comparison failed.
 */
function writtenBy({ f, input, output }: ShownOperation): unknown {
  if (f !== 'cas' || !Array.isArray(input)) return input;
  return output === false ? undefined : (input as readonly unknown[])[1];
}

/**
 * Returns a sentence about the time between two contradictory operations, such as a write and a later stale read. The
 * time is measured from the return of the first to the call of the second.
 */
function delay({ contradicted }: Proof): Html | '' {
  if (contradicted?.relation !== 'later') return '';
  const { process } = contradicted.operation;
  return html` It was invoked ${formatDuration(contradicted.to - contradicted.from)} after client ${process}’s
  ${invocation(contradicted.operation)} had completed.`;
}

/** Describes the possible states of the object after a step, if the step changed them. */
function newStates(operation: ShownOperation, { object, stateChanges }: Proof): Html | '' {
  const returned = stateChanges.findIndex(
    ({ cause }) => cause?.operation === operation && cause.edge === 'return',
  );
  const i = returned < 0 ? stateChanges.findIndex(({ cause }) => cause?.operation === operation) : returned;
  const now = stateChanges[i];
  if (object === undefined || now === undefined) return '';
  const { change } = now;
  const changed = change === undefined ? '' : html` Change: <code>${formatName(change, STATES)}</code>.`;
  const before = stateChanges.findLast(({ cause }, j) => j < i && cause?.operation !== operation);
  if (
    before !== undefined &&
    [...before.states].toSorted().join('\n') === [...now.states].toSorted().join('\n')
  )
    return changed;
  return html`${changed} From now on, ${object.subject} can be
  ${object.formatStates(now.states, 60, now.count)}.`;
}

/** Formats an invocation with its key, as in `write 15 to x246` or `cas 3 → 4 on x246`. */
function invocation(operation: ShownOperation): Html {
  if (operation.key === undefined) return html`<code>${formatInvocation(operation)}</code>`;
  const preposition = operation.f === 'write' ? 'to' : operation.input === undefined ? '' : 'on';
  return html`<code
    >${[formatInvocation(operation), preposition, formatKeyInSentence(operation.key)].filter(Boolean).join(' ')}</code
  >`;
}

function key(operation: ShownOperation): Html | '' {
  return operation.key === undefined ? '' : html` <code>${formatKeyInSentence(operation.key)}</code>`;
}

function on(operation: ShownOperation): Html | '' {
  return operation.node === undefined ? '' : html` on <b>${formatName(operation.node)}</b>`;
}
