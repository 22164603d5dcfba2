import { raftRules, type Disk, type RuleSettings, type StateMachineOperations } from 'labrys/kit';
import { votersOf, type Configuration } from './configuration.ts';
import type { Entry, RaftMessages, Snapshot } from './messages.ts';

export const rules: RuleSettings<RaftMessages, StateMachineOperations> = {
  durable: { requestVote: true, appendEntries: true, installSnapshot: true },
  rules: raftRules<Entry>({
    log(disk: Disk) {
      const stored = disk.get<Snapshot & { readonly list: number }>('snapshot');
      return {
        list: `log ${stored?.list ?? 0}`,
        snapshot: stored && {
          index: stored.index,
          term: stored.term,
          voters: namesOfVoters(stored.configuration),
        },
      };
    },
    voters: ({ command }) => (command.f === 'configure' ? namesOfVoters(command.configuration) : undefined),
  }),
};

const namesOfVoters = (configuration: Configuration): readonly string[] =>
  votersOf(configuration).map(({ node }) => node);
