import counter from '../../../examples/counter/workload.ts';
import inMemory, { objectFor } from './in-memory.ts';

/** A counter that applies each addition twice, with the workload of the guide. */
export default {
  ...inMemory,
  clients: [
    objectFor(counter, () => {
      let sum = 0;
      return { add: async ({ value }) => void (sum += 2 * value), read: async () => sum };
    }),
  ],
};
