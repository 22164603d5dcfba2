import { StringDecoder } from 'node:string_decoder';
import type { Agent } from '../agent/agent.ts';
import type { AssertionLine, AssertionOutput } from '../runtime.ts';
import { SDK_FILE } from '../support/assertion-variables.ts';
import { decode, encode } from './processes.ts';

/**
 * How often the agents are polled for new assertions. The `idle` interval applies until a program first writes to an
 * assertions file, and `active` applies from then on. Most systems never write one, so the interval grows to `unused` after
 * {@link IDLE_POLLS} polls, unless an agent has no lease and must therefore find a file before it is truncated again.
 */
const POLL_MS = { idle: 100, active: 20, unused: 500 };
const IDLE_POLLS = 30;
/**
 * The maximum number of times that the assertion files are read at the end of a run. Several reads may be needed,
 * because the agent returns at most 256 KiB of a file at a time. Without a limit, however, a program that never stops
 * writing would prevent the run from ending.
 */
const MAX_LAST_READS = 100;
/**
 * The maximum length of a line in an assertions file. A longer line is passed on in pieces, and is therefore not parsed
 * as an assertion.
 */
const MAX_LINE = 1 << 22;

interface Folder {
  readonly source: string;
  /**
   * The state of each assertions file, keyed by the number that the agent assigned to the file. `rest` holds the
   * incomplete last line.
   */
  readonly files: Map<string, { readonly decoder: StringDecoder; rest: string }>;
}

/**
 * Reads the assertions that a cluster's programs write through an Antithesis SDK. Reading begins as soon as the
 * programs first start.
 */
export class AssertionFiles implements AssertionOutput, Disposable {
  /**
   * For each agent, the directories that it watches for assertions. The inner map is keyed by the number that the agent
   * assigned to the directory.
   */
  readonly #folders = new Map<Agent, Map<string, Folder>>();
  readonly #unread: AssertionLine[] = [];
  #onLine = (line: AssertionLine): void => void this.#unread.push(line);
  #timer: NodeJS.Timeout | undefined;
  #isActive = false;
  #idlePollsLeft = IDLE_POLLS;
  #isDisposed = false;

  /**
   * Creates a directory for assertions at `path` in the file system of the process `pid`. All assertions written there
   * are attributed to the node or service named `source`.
   */
  async add(source: string, agent: Agent, pid: number | 'self', path: string): Promise<void> {
    const [number = '', leased] = await agent.request('watch-assertions', pid, encode(path), SDK_FILE);
    if (leased !== '1') this.#idlePollsLeft = Infinity;
    const folders = this.#folders.get(agent) ?? new Map<string, Folder>();
    this.#folders.set(agent, folders.set(number, { source, files: new Map() }));
    if (this.#timer === undefined) this.#schedule();
  }

  watch(onLine: (line: AssertionLine) => void): void {
    this.#onLine = onLine;
    for (const line of this.#unread.splice(0)) onLine(line);
  }

  /**
   * Reads the current assertion files. As a side effect, the agents move those files to another directory. Call this
   * before restarting a node, because the node's SDK may truncate its file on startup, which would lose assertions.
   */
  async moveAside(): Promise<void> {
    await this.#read(false);
  }

  async finish(): Promise<void> {
    this[Symbol.dispose]();
    for (let i = 0; i < MAX_LAST_READS && (await this.#read(true)); i++);
    for (const folders of this.#folders.values())
      for (const { source, files } of folders.values())
        for (const { rest } of files.values())
          if (rest !== '') this.#onLine({ source, text: rest, isUnfinished: true });
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    clearTimeout(this.#timer);
  }

  #schedule(): void {
    if (this.#isDisposed) return;
    const poll = (): void => void this.#read(false).then(() => this.#schedule());
    const idleMs = this.#idlePollsLeft-- > 0 ? POLL_MS.idle : POLL_MS.unused;
    this.#timer = setTimeout(poll, this.#isActive ? POLL_MS.active : idleMs).unref();
  }

  /** Reads new output from all agents, and resolves with true if there was any. */
  async #read(isAll: boolean): Promise<boolean> {
    const reads = [...this.#folders].map(async ([agent, folders]) => {
      // Errors can be ignored here, because the run is aborted anyway if an agent dies.
      const words = await agent.request('take-assertions', Number(isAll)).catch(() => []);
      for (let i = 0; i + 2 < words.length; i += 3) {
        const [folder, file, content] = words.slice(i, i + 3) as [string, string, string];
        this.#add(folders.get(folder) as Folder, file, decode(content));
      }
      return words.length > 0;
    });
    return (await Promise.all(reads)).includes(true);
  }

  #add({ source, files }: Folder, name: string, bytes: Buffer): void {
    this.#isActive = true;
    const file = files.get(name) ?? { decoder: new StringDecoder(), rest: '' };
    files.set(name, file);
    const lines = (file.rest + file.decoder.write(bytes)).split('\n');
    file.rest = (lines.at(-1) as string).length > MAX_LINE ? '' : (lines.pop() as string);
    for (const text of lines) this.#onLine({ source, text });
  }
}
