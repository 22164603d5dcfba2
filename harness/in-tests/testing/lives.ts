import type { Protocol } from 'labrys/kit';

/** A node that only tells which of its lives it is in. */
const lives: Protocol<Record<string, never>, { life: { in: void; out: number } }> = () => (host) => {
  const life = host.random.fraction();
  return { start: () => {}, peer: {}, client: { life: () => life } };
};

export default lives;
