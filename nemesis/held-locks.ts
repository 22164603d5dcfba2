import type { Fault, Injection } from '../harness/fault.ts';
import { chooseDatabase } from './shared/databases/choose.ts';
import { confirmed, indeterminate, messageOf, probed } from './shared/evidence.ts';
import { nothing, once } from './shared/heal.ts';
import { BEYOND_TIMEOUTS_MS } from './shared/timeouts.ts';

/** How often the test write is repeated after the fault, because it may queue behind the application's backlog. */
const RETRIES = 8;

/**
 * Locks tables that the application is writing, as a migration or a backup does. The database still accepts
 * connections, and transactions still begin, so every pooled connection ends up waiting in the middle of one.
 */
const heldLocks: Fault = {
  name: 'held-locks',
  about: 'blocks writes to tables of PostgreSQL, MySQL or MongoDB for more than 10 s, as a migration does',
  confirmedBy: 'a write that matches no rows times out in another session, and succeeds afterward',
  needs: [],
  needsFeatures: ['databases'],
  variants: ['service'],
  forApplications: true,
  minDurationMs: BEYOND_TIMEOUTS_MS,
  async inject(context, variant): Promise<Injection> {
    const chosen = await chooseDatabase(context, variant);
    if ('none' in chosen) return nothing(chosen.none);
    const { service, nodes, rival } = chosen;
    let tables: string;
    try {
      tables = await rival.lock();
    } catch (error) {
      await rival.close();
      return nothing(`${service} did not grant the locks: ${messageOf(error)}`, nodes);
    }
    const expectWrites = (areBlocked: boolean) =>
      probed(async () => {
        let found = await rival.blocksWrites();
        for (let left = RETRIES; left > 0 && found && !areBlocked; left--) found = await rival.blocksWrites();
        const seen = `a test write to ${service} ${found ? 'had to wait' : 'did not have to wait'}`;
        return found === areBlocked ? confirmed(seen) : indeterminate(seen);
      });
    return {
      what: `another session of ${service} locks ${tables}`,
      nodes,
      disables: {},
      evidence: await expectWrites(true),
      heal: once(async () => {
        const evidence = await probed(() => rival.unlock().then(() => expectWrites(false)));
        await rival.close();
        return evidence;
      }),
    };
  },
};

export default heldLocks;
