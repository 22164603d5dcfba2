import { COMMANDS, type AnyWorkload, type Workload } from '../../workload.ts';
import { patienceNs } from '../patience.ts';

export interface Options {
  /** The number of `parallel_driver_` commands that run at the same time. */
  readonly parallel: number;
  /**
   * The number of seconds after which a command is killed. For a driver, the time is counted from the end of the load.
   */
  readonly wait: number;
  /**
   * The name of the template to run, if the containers provide several. By default, a template is chosen based on the
   * seed.
   */
  readonly template: string;
  /**
   * Whether to wait until a program has written the line `antithesis_setup` before running a template in containers.
   */
  readonly awaitSetup: boolean;
}

/** The default rate, in executions per second. It is low because starting a program is expensive. */
const RATE = 20;
/** The time limit of the final phase, as a multiple of the time limit of a single command. */
const SLOW_CHECKS = 10;

/**
 * The workload that runs test templates. It defines no operations of its own, because the template's commands are not
 * known until the containers are running. `ClientBinding.start` supplies the operations at that point.
 */
const commands: Workload<never, Options> = {
  name: COMMANDS,
  about: 'runs your own programs to generate the load and perform the checks',
  defaults: { parallel: 4, wait: 60, template: '', awaitSetup: true },
  allowedValues: {
    parallel: {
      should: 'a whole number of at least 1',
      holds: (value) => Number.isInteger(value) && value >= 1,
    },
    wait: { should: 'a number of seconds greater than 0', holds: (value) => value > 0 },
  },
  reads: [],
  returnsObjects: true,
  hasProperties: true,
  // An operation's deadline is longer than its command's time limit, so that the client can kill a hung command and
  // capture its output before the operation times out.
  pace: ({ wait }, loadMs) => ({ rate: RATE, deadlineMs: loadMs + wait * 1000 + 30_000 }),
  main: () => [],
  final: () => [],
  finalWaitMs: ({ wait }) => SLOW_CHECKS * (wait * 1000 + patienceNs(true) / 1e6),
  checkers: () => [],
};

export default commands as unknown as AnyWorkload;
