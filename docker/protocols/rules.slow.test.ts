import { expect, test } from 'vitest';
import { simulatedTrial } from '../../harness/kit/testing/simulated-trial.ts';

/** For each protocol, we test one seeded bug that the protocol's safety rules detect in nearly every run. */
test.each([
  { protocol: 'basic-paxos', bug: 'own-value' },
  { protocol: 'fast-paxos', bug: 'answer-before-sync' },
  { protocol: 'gossip', bug: 'ack-before-sync' },
  { protocol: 'hashing', bug: 'serves-anything' },
  { protocol: 'leases', bug: 'measures-from-answer' },
  { protocol: 'multi-paxos', bug: 'minority-quorum' },
  { protocol: 'nwr', bug: 'counts-sent' },
  { protocol: 'order-services', bug: 'marks-before-sending' },
  { protocol: 'order-services', bug: 'unknown-is-commit', options: { coordination: 'messages' } },
  { protocol: 'order-services', bug: 'confirms-before-sync', options: { coordination: 'tcc' } },
  { protocol: 'order-services', bug: 'skips-uncertain-step', options: { coordination: 'saga' } },
  { protocol: 'primary-backup', bug: 'ack-before-sync' },
  { protocol: 'raft', bug: 'votes-for-anyone' },
  { protocol: 'session-store', bug: 'replicates-later' },
  { protocol: 'three-phase-commit', bug: 'commits-with-the-votes' },
  { protocol: 'ticket-lock', bug: 'ticket-before-sync' },
  { protocol: 'two-phase-commit', bug: 'majority-commits' },
  { protocol: 'zab', bug: 'minority-commits' },
])('the rules of $protocol show the bug $bug', async ({ protocol, bug, options = {} }) => {
  const trial = { nemesis: 'partition,kill,pause', time: '15s', options };
  const { violations } = await simulatedTrial(protocol, trial, 1, bug);
  expect(violations).toContain('broken rule');
});
