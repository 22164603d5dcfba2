import { paxosRules, type Disk, type PaxosAcceptor, type RuleSettings } from 'labrys/kit';
import type { ConsensusOperations, PaxosMessages } from './messages.ts';

export const rules: RuleSettings<PaxosMessages, ConsensusOperations> = {
  durable: { prepare: true, accept: true },
  rules: paxosRules({ stored: storedAcceptor }),
};

export function storedAcceptor(disk: Disk, name: string): PaxosAcceptor | undefined {
  const [, key] = /^acceptor (.*)/.exec(name) ?? [];
  const state = key === undefined ? undefined : disk.get<Omit<PaxosAcceptor, 'key'>>(name);
  return state && { ...state, key: key as string };
}
