import { UsageError } from '../errors.ts';
import { command } from '../support/hints.ts';

const units: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000 };

/**
 * Parse `500ms`, `60s`, `1.5m` or `2h` as milliseconds. Throws a {@link UsageError} for anything else,
 * including numbers without a unit.
 */
export function parseDuration(text: string, flag = 'duration'): number {
  const [, number, unit] = /^(\d+(?:\.\d+)?)(ms|s|m|h)$/.exec(text.trim()) ?? [];
  const ms = Number(number) * (units[unit ?? ''] ?? Number.NaN);
  const hint = 'Examples: 500ms, 60s, 5m, 2h.';
  if (Number.isNaN(ms)) throw new UsageError(`${flag} ${text}: should be a duration with a unit`, { hint });
  if (ms === 0) throw new UsageError(`${flag} ${text}: should be a duration above 0`, { hint });
  if (ms > 7 * 24 * 3_600_000)
    throw new UsageError(`${flag} ${text}: should be a duration of up to a week`, { hint });
  return ms;
}

/** Format a duration for {@link parseDuration}: `60s`, or `1500ms` if it is not a whole number of seconds. */
export function printDuration(ms: number): string {
  return ms % 1000 === 0 ? `${ms / 1000}s` : `${ms}ms`;
}

/**
 * A fault in `--nemesis`: `partition`, with a variant `partition:halves`, with a role as its target
 * `kill:@follower`, with a link as its target `reset:api..db`, or from a file `./my-fault.ts:one`.
 */
export interface NamedFault {
  /** A name from `labrys list`, or the path of a user's own file. */
  readonly name: string;
  readonly variant?: string;
}

/**
 * Parse the value of `--nemesis`: `partition,kill:leader`, or `none`. Former names are replaced by current
 * ones. It is not checked whether the faults exist.
 */
export function parseNemesis(text: string): readonly NamedFault[] {
  if (text.trim() === 'none') return [];
  return text.split(',').map((part) => {
    const [, name, variant] = /^([a-z0-9-]+|\S+\.[cm]?[jt]s)(?::(@?\w[\w.-]*))?$/.exec(part.trim()) ?? [];
    if (name === undefined)
      throw new UsageError(`--nemesis ${text}: ${JSON.stringify(part)} is not a fault`, {
        hint: `Examples: partition,kill:leader or ./my-fault.ts or none. \`${command('list', 'faults')}\` shows all faults.`,
      });
    const fault = { name };
    return variant === undefined ? fault : { ...fault, variant };
  });
}

/** Whether a part of `--nemesis` is one of the words `all` and `swarm`, which stand for many faults. */
export const isKeyword = ({ name, variant }: NamedFault): boolean =>
  (name === 'all' || name === 'swarm') && variant === undefined;

/** Whether a value of `--nemesis` asks for a swarm: `swarm`, or `swarm,./my-fault.ts`. */
export const isSwarm = (nemesis: string | undefined): boolean =>
  nemesis?.split(',').some((part) => part.trim() === 'swarm') ?? false;

const maxNumbers = 1_000_000;

/** Parse a set of whole numbers: `3,7-9`, or `none`. Returns them in ascending order. */
export function parseNumbers(flag: string, text: string): readonly number[] {
  if (text.trim() === 'none') return [];
  const numbers = new Set<number>();
  for (const part of text.split(',')) {
    const [, from, to = from] = /^\s*(\d{1,9})(?:-(\d{1,9}))?\s*$/.exec(part) ?? [];
    if (
      from === undefined ||
      Number(from) > Number(to) ||
      Number(to) - Number(from) + numbers.size > maxNumbers
    )
      throw new UsageError(`${flag} ${text}: ${JSON.stringify(part)} is not a number or a range`, {
        hint: 'Examples: 3,7-9 or none.',
      });
    for (let number = Number(from); number <= Number(to); number++) numbers.add(number);
  }
  return [...numbers].toSorted((a, b) => a - b);
}

/** Format ascending numbers for {@link parseNumbers}. */
export function printNumbers(numbers: readonly number[]): string {
  const ranges: string[] = [];
  for (let i = 0; i < numbers.length; i++) {
    const from = numbers[i] as number;
    while (numbers[i + 1] === (numbers[i] as number) + 1) i++;
    ranges.push(from === numbers[i] ? `${from}` : `${from}-${numbers[i]}`);
  }
  return ranges.join(',') || 'none';
}
