import { decimalSum } from '../../decimal-sum.ts';
import type { History, Operation } from '../../history.ts';
import { balancesOf } from './balances.ts';
import { transferOf } from './order-of-transfers.ts';

/** The money that an account has received (positive) and sent (negative), each as a sum. */
interface Flow {
  received: number;
  sent: number;
}

/** The lowest and highest initial balance of an account that explain one read of it. */
type Range = readonly [low: number, high: number];

/**
 * The fewest reads that must be wrong, whatever the order of the transfers: a lower bound. All operations are those of one
 * bank.
 *
 * A read of an account includes all transfers that had completed before it, and may include those that overlap with it. So
 * it implies a range for the initial balance. Some reads of an account have no common initial balance if the order is
 * violated. O(n log n) for n balances.
 */
export function impossibleReads(history: History, rows: Iterable<number>): number {
  const events = Array.from(rows)
    .flatMap((row) => {
      const { call, return: returned } = history.operation(row);
      return [
        { at: call, row, isCall: true },
        { at: returned, row, isCall: false },
      ];
    })
    .filter(({ at }) => Number.isFinite(at))
    .toSorted((a, b) => a.at - b.at);
  const completed = new Flows();
  const invoked = new Flows();
  const before = new Map<number, ReadonlyMap<string, Flow>>();
  const ranges = new Map<string, Range[]>();
  for (const { row, isCall } of events) {
    const operation = history.operation(row);
    const { f, output, outcome } = operation;
    if (f !== 'read') {
      if (outcome !== 'fail' && output !== false && (isCall || outcome === 'ok'))
        (isCall ? invoked : completed).add(operation);
      continue;
    }
    const balances = outcome === 'ok' ? balancesOf(output) : undefined;
    if (!balances) continue;
    if (isCall) {
      const flows = [...balances.keys()].map((account) => [account, completed.of(account)] as const);
      before.set(row, new Map(flows));
      continue;
    }
    const flows = before.get(row);
    for (const [account, balance] of balances) {
      const flow = flows?.get(account);
      if (typeof balance !== 'number' || !flow) continue;
      const { received, sent } = flow;
      const most = decimalSum(invoked.of(account).received + sent);
      const least = decimalSum(received + invoked.of(account).sent);
      const range: Range = [decimalSum(balance - most), decimalSum(balance - least)];
      const known = ranges.get(account);
      if (known) known.push(range);
      else ranges.set(account, [range]);
    }
    before.delete(row);
  }
  return Math.max(0, ...[...ranges.values()].map((all) => all.length - mostOverlapping(all)));
}

class Flows {
  readonly #flows = new Map<string, Flow>();

  add({ input }: Operation): void {
    const transfer = transferOf(input);
    if (!transfer) return;
    const { from, to, amount } = transfer;
    this.#change(from, -amount);
    this.#change(to, amount);
  }

  /** A copy. */
  of(account: string): Flow {
    return { ...(this.#flows.get(account) ?? { received: 0, sent: 0 }) };
  }

  #change(account: string, amount: number): void {
    const flow = this.of(account);
    flow[amount > 0 ? 'received' : 'sent'] += amount;
    this.#flows.set(account, flow);
  }
}

/** The number of ranges that contain the most common value. */
function mostOverlapping(ranges: readonly Range[]): number {
  const ends = ranges
    .flatMap(([low, high]) => [
      { at: low, change: 1 },
      { at: high, change: -1 },
    ])
    .toSorted((a, b) => a.at - b.at || b.change - a.change);
  let open = 0;
  let most = 0;
  for (const { change } of ends) {
    open += change;
    most = Math.max(most, open);
  }
  return most;
}
