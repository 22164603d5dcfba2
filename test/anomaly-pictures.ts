import {
  causal,
  checkers,
  levelNamed,
  sessions,
  type Anomaly,
  type CausalLevel,
  type CheckContext,
  type Extent,
  type Checker,
  type History,
  type Verdict,
} from '../checkers/src/index.ts';
import { bank } from '../checkers/src/invariants/bank/bank.ts';
import { historyFromPicture } from '../checkers/src/testing/history-from-picture.ts';
import { models } from '../checkers/src/linearizable/models/named.ts';
import { anomalySentence } from '../harness/judge/anomaly-sentence.ts';
import { operationsOf } from '../harness/judge/counterexample.ts';
import type { ShownOperation } from '../harness/record/result.ts';
import {
  atomicCommit,
  committedOffsets,
  consensus,
  jobs,
  leases,
  mapReads,
  membership,
  mutualExclusion,
  orders,
  placement,
  watches,
} from '../workloads/rules/index.ts';

/**
 * A diagram of a history in `docs/reference/anomalies.md`. It is a code block whose info string is `history` and the
 * name of the checker, followed by the expected result.
 */
export interface Picture {
  readonly checker: string;
  readonly options: Readonly<Record<string, string>>;
  readonly drawing: string;
  readonly caption: string;
}

/** The anomaly that a checker finds in a history diagram, and the sentence that describes it in a report. */
export interface DescribedAnomaly {
  readonly history: History;
  readonly anomaly: Anomaly;
  readonly operations: readonly ShownOperation[];
  readonly sentence: string;
  /**
   * Whether the anomaly counts as a violation. An anomaly does not count if it depends on an inferred order, or if the
   * isolation level allows it.
   */
  readonly isViolation: boolean;
  /** The extent of the violation, such as how many operations it affects. */
  readonly extents: readonly Extent[];
}

export function picturesOf(page: string): Picture[] {
  return [...page.matchAll(/^```history (\S+) ?(.*)\n([\s\S]*?)^```\n\n((?:^> .*\n)*)/gm)].map(
    ([, checker = '', options = '', drawing = '', caption = '']) => ({
      checker,
      options: Object.fromEntries(options.split(' ').map((option) => option.split('=') as [string, string])),
      drawing,
      caption: caption.replaceAll(/^> /gm, '').trim(),
    }),
  );
}

export function historyOf({ options, drawing }: Picture): History {
  const history = historyFromPicture(drawing);
  scaleTimes(history, Number(options['column'] ?? 1));
  return history;
}

/**
 * Checks a history with the checker and options that a diagram in the documentation specifies, and returns the verdict.
 */
export const verdictOn = async ({ checker, options }: Picture, history: History): Promise<Verdict> =>
  checkerFor(checker, options).check(history, contextOf(options));

export async function describePicture(picture: Picture): Promise<DescribedAnomaly> {
  const { checker, options, drawing } = picture;
  const history = historyOf(picture);
  const verdict = await verdictOn(picture, history);
  const anomaly = [...verdict.anomalies, ...(verdict.allowed ?? [])][Number(options['number'] ?? 0)];
  if (anomaly === undefined) throw new Error(`${checker} finds nothing in\n${drawing}`);
  const { operations } = operationsOf(anomaly, history);
  return {
    history,
    anomaly,
    operations,
    sentence: anomalySentence(anomaly, operations).text,
    isViolation: verdict.valid === false,
    extents: verdict.extents ?? [],
  };
}

/** Returns the name of the directory under `checkers/src` whose code reports the anomaly. */
export function folderOf(checker: string, kind: string): string {
  if (kind === 'PRAM') return 'causal';
  if (checker === 'redelivery') return 'total-queue';
  if (checker === 'timestamps') return 'unique-ids';
  if (models.has(checker)) return 'linearizable';
  if (checker.endsWith('-register') && !checker.startsWith('rw')) return 'regular';
  if (checker === 'list-append' || checker === 'rw-register') return 'transactions';
  return checker;
}

function contextOf({ nodes }: Picture['options']): CheckContext {
  return {
    deadline: Infinity,
    now: () => 0,
    memoryBytes: 2 ** 31,
    ...(nodes && { nodes: nodes.split(',') }),
  };
}

function checkerFor(checker: string, options: Picture['options']): Checker {
  if (checker === 'atomic-commit') return atomicCommit();
  if (checker === 'committed-offsets') return committedOffsets();
  if (checker === 'consensus') return consensus();
  if (checker === 'leases')
    return leases(options['within-ms'] ? { withinMs: Number(options['within-ms']) } : {});
  if (checker === 'jobs') return jobs({ order: 'fifo', within: 10 });
  if (checker === 'orders') return orders();
  if (checker === 'mutual-exclusion') return mutualExclusion();
  if (checker === 'map-reads') return mapReads();
  if (checker === 'watches') return watches({ begins: options['begins'] === 'now' ? 'now' : 'entries' });
  if (checker === 'placement') return placement();
  if (checker === 'membership') return membership({ withinMs: Number(options['within-ms']) });
  if (checker === 'bank' && options['accounts']) return bank({ accounts: options['accounts'].split(',') });
  if (checker === 'pram') return sessions({ guarantees: ['PRAM'] });
  if (checker === 'causal' && options['level'])
    return causal({ level: options['level'].replaceAll('-', ' ') as CausalLevel });
  const level = levelNamed(options['level'] ?? '');
  const found = checkers.get(checker)?.({
    level,
    ...(options['k'] && { k: Number(options['k']) }),
    ...(options['delta-ms'] && { deltaMs: Number(options['delta-ms']) }),
  });
  if (found === undefined) throw new Error(`there is no checker ${checker}`);
  return found;
}

/**
 * Multiplies all times in a history by a factor. Before scaling, one column of a history diagram represents one
 * millisecond.
 */
function scaleTimes({ callTime, returnTime }: History, by: number): void {
  for (const times of [callTime, returnTime]) for (const [i, time] of times.entries()) times[i] = time * by;
}
