import { type DatabaseLogin, type FaultContext, roleIn } from '../../../harness/fault.ts';
import type { DatabaseProduct } from '../../../harness/support/database-url.ts';
import { messageOf } from '../evidence.ts';
import type { OpenRival, Rival } from './rival.ts';

/** The drivers take a while to load, so each is imported when it is first needed. */
const PRODUCTS: Readonly<Record<DatabaseProduct, () => Promise<{ readonly open: OpenRival }>>> = {
  postgresql: () => import('./postgresql.ts'),
  mysql: () => import('./mysql.ts'),
  mongodb: () => import('./mongodb.ts'),
};

export interface ChosenDatabase {
  readonly service: string;
  /** The service's name if it is a node, and otherwise nothing. */
  readonly nodes: readonly string[];
  readonly rival: Rival;
}

/**
 * Logs in to one of the application's databases. With the variant `service`, successive faults take the databases in
 * turn, and pass over any that reject every account or do not accept writes. A variant such as `@db` names one of them.
 */
export async function chooseDatabase(
  context: FaultContext,
  variant: string,
): Promise<ChosenDatabase | { readonly none: string }> {
  const { features, impaired, turn, time } = context;
  const logins = (features.databases ?? []).filter(
    ({ service }) => !impaired.has(service) && service === (roleIn(variant) ?? service),
  );
  const servers = [...Map.groupBy(logins, ({ service }) => service).values()];
  const inTurn = servers.flatMap((_, i) => servers[(turn + i) % servers.length] as DatabaseLogin[]);
  const reasons = new Set<string>();
  for (const login of inTurn) {
    const { service, product } = login;
    try {
      const { open } = await PRODUCTS[product]();
      const rival = await open(login, { time, random: context.random.fork('rival') });
      return { service, rival, nodes: context.nodes.flatMap(({ name }) => (name === service ? name : [])) };
    } catch (error) {
      reasons.add(`${service}: ${messageOf(error)}`);
    }
  }
  return { none: [...reasons].join('; ') || `${variant} is not a running database` };
}
