import type { Fault, FaultContext, Injection } from '../harness/fault.ts';
import { logUniform } from '../harness/random.ts';
import { chooseDatabase } from './shared/databases/choose.ts';
import { confirmed, messageOf } from './shared/evidence.ts';
import { nothing, once } from './shared/heal.ts';

/** How long the fault tries to cause a first conflict before it is skipped, in milliseconds. */
const FIRST_CONFLICT_MS = 3000;
/** Odd and even rounds use different methods, so both are tried however slow the database is. */
const MIN_ROUNDS = 2;
/**
 * The database's replies are delayed by a time in this range, in milliseconds. Transactions then stay open for long
 * enough to be hit at any step, including the one between their last statement and their commit.
 */
const DELAY_MS = [20, 60] as const;

/**
 * Makes a database refuse the application's transactions with deadlocks, serialization failures and write conflicts.
 * These errors are real, because another session competes for the same rows. The connections stay open, so the
 * application has to notice that the server has ended a transaction.
 */
const conflicts: Fault = {
  name: 'conflicts',
  about: 'causes deadlocks, serialization failures and write conflicts in PostgreSQL, MySQL or MongoDB',
  confirmedBy:
    'the server has aborted transactions of the application, or has let another session write its rows',
  needs: ['shape', 'connections'],
  needsFeatures: ['databases'],
  variants: ['service'],
  forApplications: true,
  minDurationMs: 8000,
  async inject(context, variant): Promise<Injection> {
    const { time } = context;
    const chosen = await chooseDatabase(context, variant);
    if ('none' in chosen) return nothing(chosen.none);
    const { service, nodes, rival } = chosen;
    const total = { rounds: 0, refused: 0, rewritten: 0 };
    /** Competes until `isDone` returns true. Resolves with the message of the error that ended it early, if any. */
    const competeUntil = async (isDone: () => boolean): Promise<string | undefined> => {
      try {
        while (!isDone()) {
          const { refused, rewritten } = await rival.compete(total.rounds++);
          total.refused += refused;
          total.rewritten += rewritten;
        }
        return undefined;
      } catch (error) {
        return messageOf(error);
      }
    };
    const hasEffect = (): boolean => total.refused + total.rewritten > 0;
    const summary = (): string =>
      [
        ...(total.refused > 0
          ? [`${service} aborted ${total.refused} of the application’s transactions`]
          : []),
        ...(total.rewritten > 0
          ? [`another session wrote ${total.rewritten} rows without changing them`]
          : []),
      ].join(', and ');

    const speedUp = await delayReplies(context, service).catch(async (error: unknown) => {
      await rival.close();
      throw error;
    });
    const end = time.now() + FIRST_CONFLICT_MS * 1e6;
    const failure = await competeUntil(
      () => hasEffect() || (time.now() >= end && total.rounds >= MIN_ROUNDS),
    );
    if (!hasEffect()) {
      await speedUp();
      await rival.close();
      return nothing(
        `${service}: ${failure ?? 'no transaction of the application could be made to conflict'}`,
        nodes,
      );
    }
    let isHealing = false;
    const competing = competeUntil(() => isHealing);
    return {
      what: `another session of ${service} competes with the application’s transactions`,
      nodes,
      disables: {},
      evidence: confirmed(summary()),
      heal: once(async () => {
        isHealing = true;
        await speedUp();
        const error = await competing;
        await rival.close();
        return confirmed(`in all, ${summary()}${error === undefined ? '' : `; it ended early: ${error}`}`);
      }),
    };
  },
};

export default conflicts;

async function delayReplies({ network, random, shape }: FaultContext, service: string) {
  const delayMs = logUniform(...DELAY_MS, random.fork('delay'));
  const calls = ((await network.connections?.()) ?? []).filter(({ to }) => to === service);
  return await shape(calls.map(({ from }) => ({ from: service, to: from, delayMs })));
}
