/** A small stream that receives random commands, and a model that predicts which of its messages remain. */
import { randomUUID } from 'node:crypto';
import type { Random } from 'labrys';
import {
  newHeaders,
  type NatsClient,
  type ConsumerConfig,
  type RetentionPolicy,
  type StreamConfig,
} from '../connection.ts';

export interface Message {
  readonly seq: number;
  readonly subject: string;
  readonly text: string;
}

/** The first subjects are the most frequent, so that the others are missing from some files. */
const SUBJECTS = ['a.x', 'b.x', 'a.y', 'b.y', 'a.z', 'b.z'];
const WILDCARDS = ['>', 'a.*', 'b.>', '*.x', '*.z'];
/** The filters of the durable consumers, whose acknowledgments remove messages. */
const CONSUMERS = { limits: [], workqueue: ['a.*', 'b.*'], interest: ['a.*', '>'] };
/** A stream with this limit uses files of 32 kB. The messages are too few and too short to reach it. */
const MAX_BYTES = 127_000;
const [MAX_MESSAGES, MAX_LENGTH] = [30, 3800];

export function matches(filter: string, subject: string): boolean {
  const tokens = subject.split('.');
  return filter.split('.').every((token, i) => ['*', '>', tokens[i]].includes(token));
}

export class ScratchStream {
  readonly name = `scratch-${randomUUID().slice(0, 8)}`;
  readonly subjects = SUBJECTS.map((subject) => `${this.name}.${subject}`);
  readonly filters = [...this.subjects, ...WILDCARDS.map((filter) => `${this.name}.${filter}`)];
  readonly consumers: readonly string[];
  readonly retention: RetentionPolicy;
  /** The commands that have removed messages, for reports. */
  readonly removals: string[] = [];
  messages: readonly Message[] = [];
  /** This is false while commands are in progress, and forever after one has failed, because its outcome is unknown. */
  isCertain = true;
  readonly #random: Random;
  readonly #acknowledged = new Set<string>();
  #perSubject = -1;

  constructor(retention: RetentionPolicy, random: Random) {
    this.retention = retention;
    this.consumers = CONSUMERS[retention].map((filter) => `${this.name}.${filter}`);
    this.#random = random;
  }

  /** Creates the stream and its consumers. It may be called again after an error. */
  async create({ manager }: NatsClient, config: Partial<StreamConfig>): Promise<void> {
    const { name, retention } = this;
    this.#perSubject = config.max_msgs_per_subject ?? -1;
    await manager.streams.add({
      ...config,
      name,
      retention,
      subjects: [`${name}.>`],
      max_bytes: MAX_BYTES,
      allow_direct: true,
      // An acknowledgment takes effect later, so the model could not tell which message a limit would remove.
      ...(retention === 'limits' ? { max_msgs: MAX_MESSAGES, allow_rollup_hdrs: true } : { discard: 'new' }),
    });
    const common: Partial<ConsumerConfig> = { ack_policy: 'explicit', ack_wait: 3600e9 };
    for (const [i, filter] of this.consumers.entries())
      await manager.consumers.add(name, { ...common, durable_name: `c${i}`, filter_subject: filter });
  }

  /**
   * Sends random commands. The last one is a message, so a replica that has that message has applied all of them.
   *
   * @param mayCrash whether a crash may follow. It is known to bring back removed messages if a later file has been
   * emptied, or if a limit has removed them, so the commands then avoid both cases, and partial purges too.
   */
  async change(client: NatsClient, count: number, mayCrash: boolean): Promise<void> {
    if (mayCrash && this.#perSubject > 0) return;
    this.isCertain = false;
    const random = this.#random;
    const hasLimits = this.retention === 'limits';
    const rollups = mayCrash ? [undefined] : ['sub', 'sub', 'sub', 'sub', 'all'];
    for (let i = 0; i < count; i++) {
      const choice = random.below(20);
      const isFull = (mayCrash || !hasLimits) && this.messages.length > MAX_MESSAGES - 8;
      if (choice === 0 || isFull) await this.#purge(client, mayCrash);
      else if (!hasLimits && choice < 10) await this.#consume(client);
      else if (choice < 4 && this.messages.length > 1) await this.#delete(client, mayCrash);
      else await this.#publish(client, choice === 4 ? random.pick(rollups) : undefined);
    }
    await this.#publish(client);
    this.isCertain = true;
  }

  #matching(filter: string): readonly Message[] {
    return this.messages.filter(({ subject }) => matches(filter, subject));
  }

  #remove(removed: readonly Message[], command?: string): void {
    if (command) this.removals.push(`${command} after ${this.messages.at(-1)?.seq ?? 'nothing'}`);
    this.messages = this.messages.filter((message) => !removed.includes(message));
  }

  async #publish({ stream }: NatsClient, rollup?: string): Promise<void> {
    const random = this.#random;
    const subject = this.subjects[random.below(1 + random.below(SUBJECTS.length))] as string;
    const text = `${random.below(1e9)}`.padEnd(random.pick([0, MAX_LENGTH / 2, MAX_LENGTH, MAX_LENGTH]), '.');
    const headers = await newHeaders();
    if (rollup) headers.set('Nats-Rollup', rollup);
    const { seq } = await stream.publish(subject, text, { headers });
    this.messages = [...this.messages, { seq, subject, text }];
    if (this.#perSubject > 0) this.#remove(this.#matching(subject).slice(0, -this.#perSubject));
    if (this.retention === 'limits') this.#remove(this.messages.slice(0, -MAX_MESSAGES));
    if (rollup)
      this.#remove(this.#matching(rollup === 'sub' ? subject : '>').slice(0, -1), `rollup ${rollup}`);
  }

  async #delete({ manager }: NatsClient, mayCrash: boolean): Promise<void> {
    const takesLast = !mayCrash && this.#random.below(3) === 0;
    const message = this.#random.pick(takesLast ? this.messages.slice(-1) : this.messages.slice(0, -1));
    // The even messages keep every file from becoming empty.
    if (mayCrash && message.seq % 2 === 0) return;
    const erase = this.#random.below(4) === 0;
    await manager.streams.deleteMessage(this.name, message.seq, erase);
    this.#remove([message], `${erase ? 'erase' : 'delete'} ${message.seq}`);
  }

  async #purge({ manager }: NatsClient, isTotal: boolean): Promise<void> {
    const random = this.#random;
    const filter = isTotal || random.below(3) === 0 ? '' : random.pick(this.filters);
    const all = this.#matching(filter || '>');
    const mayKeep = !isTotal && this.retention === 'limits';
    const keep = 1 + random.below(5);
    const seq = 1 + (this.messages[random.below(this.messages.length)]?.seq ?? 0);
    const [request, removed] = random.pick([
      [{ filter }, all] as const,
      ...(!isTotal && seq > 1
        ? [[{ filter, seq }, all.filter((message) => message.seq < seq)] as const]
        : []),
      ...(mayKeep ? [[{ filter, keep }, all.slice(0, -keep)] as const] : []),
    ]);
    await manager.streams.purge(this.name, request);
    this.#remove(removed, `purge ${JSON.stringify(request)}`);
  }

  /** Takes a message from a consumer, and usually acknowledges it. */
  async #consume({ nats }: NatsClient): Promise<void> {
    const consumer = this.#random.below(this.consumers.length);
    const options = { timeout: 3000, noMux: true };
    const { reply } = await nats.request(
      `$JS.API.CONSUMER.MSG.NEXT.${this.name}.c${consumer}`,
      '{"batch":1,"no_wait":true}',
      options,
    );
    if (!reply || this.#random.below(5) === 0) return;
    await nats.request(reply, '+ACK', options);
    // The subject of the reply has two formats, of which the newer one has two more tokens at its start.
    const tokens = reply.split('.');
    const delivered = tokens[tokens.indexOf(this.name) + 3];
    this.#acknowledged.add(`${consumer}/${delivered}`);
    const isDone = ({ seq, subject }: Message): boolean =>
      this.consumers.every((filter, i) => !matches(filter, subject) || this.#acknowledged.has(`${i}/${seq}`));
    this.#remove(this.messages.filter(isDone), `c${consumer} acknowledges ${delivered}`);
  }
}
