/**
 * A register on the first node, into which the variable `PLANTED` plants bugs. Unlike an option, the variable is not part
 * of a test's command line, so it can stand for a change of the code between two nights.
 */
import { NotApplied, type Key, type Protocol } from 'labrys/kit';

interface Request {
  readonly f: string;
  readonly key: Key;
  readonly input: unknown;
}

const has = (bug: string): boolean => process.env['PLANTED']?.split(',').includes(bug) ?? false;

/** Returns whether this process was the first to use the file that the variable `FAILS_ONCE` names, if it is set. */
function isFirstAttempt(): boolean {
  const file = process.env['FAILS_ONCE'];
  if (file === undefined) return false;
  const { appendFileSync, readFileSync } = process.getBuiltinModule('node:fs');
  appendFileSync(file, `${process.pid}\n`);
  return readFileSync(file, 'utf8').startsWith(`${process.pid}\n`);
}

const protocol: Protocol<{ forward: { in: Request; out: unknown } }> = () => (host) => {
  const { id, peers, disk, random } = host;
  const first = [id, ...peers].toSorted()[0] as string;
  const wasRestarted = disk.get('lot') !== undefined;
  if (!wasRestarted) disk.set('lot', random.below(8));
  /** A number from 0 to 7 that decides which of the rare bugs this test has. */
  const lot = disk.get('lot') as number;
  let reads = 0;

  const read = (key: Key): unknown => {
    if (++reads === 2 && has('asserts')) throw new Error(`assertion failed: ${wasRestarted ? 42 : 17}`);
    if (reads === 5 && has('forbidden-events'))
      for (const action of ['A', 'B']) host.log(JSON.stringify({ action, key: action }));
    if (reads === 10 && (has('unknown-event') || (lot === 0 && has('rare-unknown-event'))))
      host.log('{"action":"C"}');
    if (reads === 10 && has('malformed-report')) host.log('elected');
    if (reads === 10 && lot === 0 && has('rare-damage')) throw new Error('checksum mismatch');
    if (reads === 10 && lot % 2 === 1 && has('half-invented')) return 987_654;
    if (reads === 40 && has('garbage')) return 'garbage';
    const isStale = key === 'x0' && (has('stale') || (lot % 2 === 0 && has('half-stale')));
    return disk.get(`${isStale ? 'old' : 'key'} ${key}`) ?? null;
  };
  const execute = ({ f, key, input }: Request): unknown => {
    if (f === 'read') return read(key);
    if (wasRestarted && has('no-recovery')) throw new NotApplied('unavailable');
    const value = disk.get(`key ${key}`) ?? null;
    const [expected, next] = f === 'cas' ? (input as unknown[]) : [value, input];
    if (value !== expected) return false;
    disk.set(`old ${key}`, value);
    disk.set(`key ${key}`, next);
    return true;
  };
  const commit = async (request: Request): Promise<unknown> => {
    const output = execute(request);
    await disk.sync();
    return output;
  };
  const methodOf = (f: string) => (input: unknown, key: Key) =>
    id === first ? commit({ f, key, input }) : host.call(first, 'forward', { f, key, input });

  return {
    async start() {
      if (id === first && has('rare-unknown-event')) host.log('{"action":"Start"}');
      if (isFirstAttempt() || (peers.length > 2 && has('large-clusters-hang'))) await new Promise(() => {});
      await disk.sync();
    },
    peer: { forward: commit },
    client: Object.fromEntries(['read', 'write', 'cas'].map((f) => [`register.${f}`, methodOf(f)])),
  };
};

export default protocol;
