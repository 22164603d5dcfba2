import { SESSION_MODELS, type History, type ModelName, type Operations } from 'knossos-js';
import { OK } from 'knossos-js/authoring';
import type { RunSize } from '../../harness/workload.ts';
import { hasOneNodePerKey, REPLICATION_HINT, withHint, type Evidence } from './kept-writes.ts';

/**
 * Returns whether any of the models is a session guarantee or a form of causal consistency. Even nodes that never
 * replicate satisfy these models as long as no session moves.
 */
export function needMovingSessions(models: readonly ModelName[]): boolean {
  return models.some((model) => model !== 'sequential' && SESSION_MODELS.includes(model));
}

/**
 * Returns a requirement for {@link Workload.sometimes}: at least one session must have moved to another node during the
 * run.
 */
export function sessionsMoved<Ops extends Operations>({ nodes }: RunSize): Evidence<Ops> {
  return nodes > 1
    ? {
        'a session moved to another node': (history) =>
          hasFixedNodes(history) ? 'not applicable' : hasMoved(history),
      }
    : {};
}

/**
 * Returns a requirement for {@link Workload.sometimes}: some session must have read a value that another session wrote.
 * If there are several nodes, the read and the write must have been on different nodes. This works for registers with
 * unique values.
 */
export function sessionsMet<Ops extends Operations>({ nodes, clients }: RunSize): Evidence<Ops> {
  if (clients === 1) return {};
  if (nodes === 1)
    return {
      'a session read data that another session had written': (history) => hasReadFromAnother(history, false),
    };
  return {
    'a session read data that another session had written at a different node': withHint(
      REPLICATION_HINT,
      (history) =>
        hasOneNodePerKey(history)
          ? hasReadFromAnother(history, false) && 'not applicable'
          : hasReadFromAnother(history, true),
    ),
  };
}

/**
 * Returns whether each kind of operation was served by a single node, such as writes by the primary and reads by its
 * replica. In that case, sessions had nowhere to move.
 */
function hasFixedNodes({ f, node, outcome }: Pick<History, 'f' | 'node' | 'outcome'>): boolean {
  const nodes = new Map<unknown, number>();
  return node.every((at, id) => {
    if (outcome[id] === OK && !nodes.has(f[id])) nodes.set(f[id], at);
    return outcome[id] !== OK || nodes.get(f[id]) === at;
  });
}

/**
 * Returns whether a session moved to another node. Only operations of the same kind are compared, because a client may
 * send its writes and its reads to different nodes.
 */
function hasMoved<Ops extends Operations>({ session, f, node, outcome }: History<Ops>): boolean {
  const firstNodes = new Map<string, number>();
  return node.some((at, id) => {
    if (outcome[id] !== OK) return false;
    const kind = `${session[id]} ${f[id]}`;
    if (!firstNodes.has(kind)) firstNodes.set(kind, at);
    return firstNodes.get(kind) !== at;
  });
}

function hasReadFromAnother<Ops extends Operations>(history: History<Ops>, atAnotherNode: boolean): boolean {
  const writers = new Map<unknown, { readonly session: number; readonly node: string | undefined }>();
  for (const { f, input, output, session, node } of history) {
    if (f === 'write') writers.set(input, { session, node });
    const writer = f === 'read' ? writers.get(output) : undefined;
    if (writer && writer.session !== session && !(atAnotherNode && writer.node === node)) return true;
  }
  return false;
}
