/** Simulates a cluster of machines that run Node programs. */
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { CLIENTS, type Network } from '../../runtime.ts';
import { releaseCore } from '../../support/one-core.ts';
import { SimulatedNetwork } from '../network.ts';
import { Tcp } from '../tcp.ts';
import type { Timeline } from '../timeline.ts';
import { sendDatagram } from '../udp.ts';
import { SimulatedAssertionFiles } from './assertion-files.ts';
import type { MachineContext } from './context.ts';
import { ProgramMachine, type SimulatedProgram } from './machine.ts';
import type { Datagram, Launch } from './protocol.ts';
import type { Reuse } from './threads.ts';
import type { Trace } from './trace.ts';

const INSTALLATION = join(import.meta.dirname, '../../..');

export interface ProgramWorldOptions {
  readonly timeline: Timeline;
  readonly seed: number;
  /** The names of all machines in the cluster. */
  readonly names: readonly string[];
  /** The path of the file that defines the system. */
  readonly systemFile: string;
  readonly replacedPackages?: Readonly<Record<string, string>> | undefined;
  readonly trace: Trace;
  /**
   * If this is set, programs reuse the threads of their earlier incarnations, including threads from other simulations.
   */
  readonly reuse?: Reuse | undefined;
}

export class ProgramWorld extends SimulatedNetwork implements Disposable {
  readonly tcp: Tcp;
  readonly assertions = new SimulatedAssertionFiles();
  readonly machines: ProgramMachine[] = [];
  /** The launch settings that are the same for all programs. */
  readonly launchSettings: Pick<Launch, 'hosts' | 'replacedPackages' | 'systemUrl'>;
  readonly reuse: Reuse | undefined;
  /** The listener for node activity, which is set through {@link Cluster.watchActivity}. */
  onActivity: MachineContext['onActivity'];
  readonly #trace: Trace;
  readonly #systemFile: string;
  #lastPid = 100;

  constructor({
    timeline,
    seed,
    names,
    systemFile,
    replacedPackages = {},
    trace,
    reuse,
  }: ProgramWorldOptions) {
    super(timeline, seed);
    const hosts = Object.fromEntries(names.map((name, i) => [name, `10.0.0.${i + 1}`]));
    this.launchSettings = { hosts, replacedPackages, systemUrl: pathToFileURL(systemFile).href };
    this.tcp = new Tcp(this, hosts, (text, bytes) => this.trace(text, bytes));
    this.reuse = reuse;
    this.#trace = trace;
    this.#systemFile = systemFile;
  }

  addMachine(name: string, program: SimulatedProgram): ProgramMachine {
    const machine = new ProgramMachine(this, name, program);
    this.machines.push(machine);
    return machine;
  }

  sendDatagram(sender: string, datagram: Datagram): void {
    sendDatagram(this, this.launchSettings.hosts, sender, datagram, (receiver) => {
      this.trace(`${receiver} receives a datagram from ${sender}`, datagram[3]);
      this.machines.find(({ name }) => name === receiver)?.process?.deliver(datagram);
    });
  }

  override asNetwork(): Network {
    const nodes = Object.keys(this.launchSettings.hosts).filter((name) => name !== CLIENTS);
    return {
      ...super.asNetwork(),
      connections: async () =>
        nodes.flatMap((from) =>
          nodes
            .filter((to) => to !== from && this.tcp.callees.get(from)?.has(to))
            .map((to) => ({ from, to })),
        ),
      countLostReplies: async (links) =>
        links.reduce((sum, { from, to }) => sum + this.link(from, to).path.lostReplies, 0),
    };
  }

  /** Returns a process ID that no machine has used yet. */
  nextPid(): number {
    return ++this.#lastPid;
  }

  override trace(text: string, data?: Uint8Array | string): void {
    this.#trace.add(this.now, text, data);
  }

  /**
   * Converts the paths in a string to relative paths, if they point into the project, an npm package or Labrys itself.
   */
  withoutFolders(text: string): string {
    const folders = [dirname(this.#systemFile), process.cwd(), INSTALLATION].filter(
      (folder) => folder !== '/',
    );
    return folders
      .toSorted((a, b) => b.length - a.length)
      .reduce(
        (rest, folder) => rest.replaceAll(`${pathToFileURL(folder).href}/`, '').replaceAll(`${folder}/`, ''),
        text,
      )
      .replaceAll(/(?<![\w.@+-])(?:file:\/\/)?\/[^\s()]*?\/(?=node_modules\/)/g, '');
  }

  /** Terminates the threads of all programs. */
  [Symbol.dispose](): void {
    this.#trace.end();
    releaseCore();
    for (const machine of this.machines) {
      machine.onEnd.clear();
      machine.kill();
    }
  }
}
