import type { CheckContext, Verdict } from '../checker.ts';
import { judgeSources } from '../sources/judge-sources.ts';
import { Budget, whyUnknown, withinBudget } from '../tools/budget.ts';
import type { Transactions } from '../transactions/columns.ts';
import { Findings, findingsAsAnomalies } from '../transactions/findings.ts';
import { internalAnomalies } from '../transactions/internal.ts';
import { executionOrder } from '../transactions/registers/execution.ts';
import { asRegisters } from '../transactions/registers/initial-writes.ts';
import { refute } from '../transactions/registers/refute.ts';
import { analyseRegisters } from '../transactions/registers/register-versions.ts';
import { schedule } from '../transactions/registers/schedule/schedule.ts';
import { verdictFrom } from '../verdict-from.ts';

type WithOrder = Verdict & { readonly order?: readonly number[] };

const NAME = 'sequential';
const REQUIREMENT = { family: 'process', snapshot: false } as const;

/** Decides sequential consistency of registers if several writes explain some reads. An order in real time is tried first. */
export function bySources(txns: Transactions, context: CheckContext | undefined): WithOrder {
  const order = withinBudget(
    () => executionOrder(asRegisters(txns), false, new Budget(context)),
    () => undefined,
  );
  const check = (unique: Transactions): WithOrder => checkUnique(unique, new Budget(context));
  return order ? proven(txns, order) : judgeSources(txns, { name: NAME, check, isCausal: true }, context);
}

function checkUnique(txns: Transactions, budget: Budget): WithOrder {
  const findings = new Findings();
  internalAnomalies(txns, findings);
  const analysis = analyseRegisters(txns, findings);
  if (findings.found.length > 0) return verdictFrom(NAME, { anomalies: findingsAsAnomalies(txns, findings) });
  return withinBudget(
    () => {
      const { explains, order, core } = schedule({ ...analysis, ...REQUIREMENT }, budget);
      if (explains === true) return proven(txns, order);
      if (explains === undefined) return verdictFrom(NAME, { reason: whyUnknown(budget.reached()) });
      const anomaly = refute(analysis, REQUIREMENT, core, 'strong session serializable', budget);
      return verdictFrom(NAME, { anomalies: [anomaly] });
    },
    (reached) => verdictFrom(NAME, { reason: whyUnknown(reached) }),
  );
}

function proven(txns: Transactions, order: Int32Array): WithOrder {
  return { ...verdictFrom(NAME, {}), order: Array.from(order, (t) => txns.operation[t]) };
}
