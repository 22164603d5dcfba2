import { setTimeout as sleep } from 'node:timers/promises';
import type { Fault } from '../../fault.ts';

/** A pause whose healing waits for as long as the node exists, as when a member cannot rejoin its cluster. */
export default {
  name: 'slow-heal',
  about: 'pauses a node, and never resumes it',
  confirmedBy: 'the state of the node',
  needs: ['pause'],
  variants: ['one'],
  async inject({ nodes }) {
    const node = nodes[0]!;
    await node.pause();
    return {
      what: node.name,
      nodes: [node.name],
      evidence: { outcome: 'confirmed', how: await node.state() },
      async heal() {
        while ((await node.state()) === 'paused') await sleep(100);
      },
    };
  },
} satisfies Fault;
