import { UsageError } from '../errors.ts';
import { command } from '../support/hints.ts';

export { parseDuration, printDuration } from '../support/duration.ts';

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
