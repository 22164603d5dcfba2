import { copyJson } from '../copy-json.ts';
import { openJournal } from '../journal.ts';
import { NotApplied, Unreachable } from '../kit.ts';
import type { Host, Timer } from '../kit.ts';
import type { ReportLog } from '../report-log.ts';
import { stateEvents } from '../state-events.ts';
import type { SimulatedLink } from '../../simulation/link.ts';
import type { SimulatedMachine } from './machine.ts';
import type { SimulatedMessageLog } from './message-log.ts';
import type { RealTimeRules } from './real-time-rules.ts';
import { request } from './request.ts';

const CALL_MS = 1_000;
/**
 * A message counts as late if it takes longer than this to arrive. A scenario can trigger a fault when a node writes to
 * its disk in response to a late message.
 */
const LATE_MS = 150;
const FAILED = 'failed call';

/** The other machines of the simulated cluster, and the links to them. */
export interface SimCluster {
  readonly machines: ReadonlyMap<string, SimulatedMachine>;
  machine(id: string): SimulatedMachine;
  link(from: string, to: string): SimulatedLink;
  /**
   * Returns the buffer that holds a node's reports to the harness. In the simulation, this buffer survives crashes,
   * whereas a real node loses it.
   */
  reportsOf(id: string): ReportLog;
  readonly realTimeRules: RealTimeRules;
  /** Adds a line to a node's log. */
  logLine(id: string, line: object): void;
  readonly messageLog: SimulatedMessageLog | undefined;
  readonly onMessage: ((kind: string, from: string, to: string) => void) | undefined;
}

/**
 * Creates the {@link Host} for one incarnation of a machine. Once the machine crashes, calls to this host have no
 * effect.
 */
export function hostOf(machine: SimulatedMachine, cluster: SimCluster): Host {
  const { context, id, incarnation, muted } = machine;
  const isCurrent = (): boolean => machine.incarnation === incarnation;
  const random = machine.random.fork(`life ${incarnation}`);
  /**
   * Decides at random whether messages to a peer still arrive after the sender has crashed. The kernel sends whatever a
   * killed process has written to its sockets, but the process may have died before it wrote to every peer.
   */
  const outlivesCrash = (to: string): boolean => random.fork(`last messages to ${to}`).fraction() < 0.6;
  /** As in a real process, the monotonic clock starts at 0. */
  const startedAt = machine.clocks.monotonic();
  const reports = cluster.reportsOf(id);
  const { messageLog } = cluster;
  const recorded = messageLog?.started(id);
  if (recorded) machine.onCrash(recorded.end);
  const state = recorded && stateEvents(recorded.now, recorded.add);
  const logLine = (line: object): void => {
    const { role, term } = machine.status ?? {};
    cluster.logLine(id, { time: Math.round(machine.clocks.wall()), node: id, role, term, ...line });
  };
  const after = (ms: number, callback: () => void): Timer => {
    let cancelled = false;
    const timer = machine.schedule(ms, () => {
      // Check for cancellation here, because the timer may have become due while the node was paused, and been canceled
      // before its callback could run.
      if (!cancelled) machine.runTimer(callback);
    });
    return {
      cancel: () => {
        cancelled = true;
        timer.cancel();
      },
    };
  };
  return {
    id,
    peers: [...cluster.machines.keys()].filter((other) => other !== id),
    random: { fraction: () => random.fraction(), below: (limit) => random.below(limit) },
    clock: {
      wall: () => machine.clocks.wall(),
      monotonic: () => machine.clocks.monotonic() - startedAt,
      after,
      sleep: (ms) => new Promise((wake) => void after(ms, wake)),
    },
    disk: diskOf(machine, isCurrent),
    cast: (to, name, body) => {
      const copy = copyJson(body) ?? null;
      const target = cluster.machine(to);
      if (!isCurrent()) return;
      const sent = messageLog?.sent(id, to, name, body);
      const link = cluster.link(id, to);
      link.datagram(
        () => {
          if (muted.has(to)) return;
          sent?.arrived();
          cluster.onMessage?.(name, id, to);
          const { node } = target;
          if (node)
            target.whenStarted(() => {
              // Copy the body again, so that a duplicate of the datagram gets its own copy.
              target.run(() => node.peer[name]?.(copyJson(copy), id));
              target.messageArrived(name);
            });
        },
        bytesOn(link, copy),
        context.delays.ofMessage(name, id, to),
      );
    },
    call: (to, name, body, timeoutMs = CALL_MS) =>
      new Promise((resolve, reject) => {
        if (!isCurrent()) return;
        const sentAt = context.now;
        const timeout = after(timeoutMs, () =>
          reject(new Unreachable(`no answer to ${name} in ${timeoutMs} ms`)),
        );
        const settle = (cause: string, callback: () => void): void => {
          if (!isCurrent()) return;
          machine.whenRunning(() => {
            if (!isCurrent()) return;
            timeout.cancel();
            machine.handles = cause;
            callback();
          });
        };
        const copy = copyJson(body) ?? null;
        const target = cluster.machine(to);
        const fail = (error: Error): void => settle(FAILED, () => reject(error));
        const onBroken = context.withCause(() => fail(new Unreachable(`the connection to ${to} broke`)));
        const reply = (output: unknown, callback: () => void): void => {
          const back = cluster.link(to, id);
          const answer = messageLog?.sent(to, id, replyTo(name), output, { replyTo: sent?.id });
          const { muted: mutedThere } = target;
          back.replies.write(
            () => {
              if (mutedThere.has(id))
                return target.muted === mutedThere ? void target.onCrash(onBroken) : onBroken();
              answer?.arrived();
              cluster.onMessage?.(replyTo(name), to, id);
              settle(output === undefined ? FAILED : replyTo(name), callback);
            },
            onBroken,
            bytesOn(back, output),
            inTime(context.delays.ofMessage(replyTo(name), to, id), sentAt + timeoutMs - context.now),
          );
        };
        const sent = messageLog?.sent(id, to, name, body);
        const link = cluster.link(id, to);
        link.calls.write(
          () => {
            if (muted.has(to) || (!isCurrent() && !outlivesCrash(to))) return;
            sent?.arrived();
            cluster.onMessage?.(lateMs > 0 ? `late ${name}` : name, id, to);
            request(
              target,
              (node) => {
                target.messageArrived(name);
                if (lateMs > 0 || context.now - sentAt > LATE_MS) target.handles = `late ${name}`;
                return node.peer[name]?.(copy, id);
              },
              // The cast is safe because the calling node and the called method are compiled against the same message
              // types.
              (output) => reply(output, () => resolve(output as never)),
              // Convert a refused connection into a plain `Unreachable`. If the calling node propagated the original
              // error to its client, the client would wrongly conclude that its whole operation was not applied.
              (error) =>
                reply(undefined, () =>
                  reject(error instanceof NotApplied ? error : new Unreachable(error.message)),
                ),
            );
          },
          onBroken,
          bytesOn(link, copy),
        );
        const lateMs = context.delays.ofMessage(name, id, to, 'connection');
        const { incarnation: receiver } = target;
        if (lateMs > 0) link.calls.breakAndDeliverLate(lateMs, () => target.incarnation === receiver);
      }),
    report: (status) => {
      if (!isCurrent()) return;
      const previous = machine.status;
      machine.status = status;
      if (previous?.role !== status.role || previous.term !== status.term) context.roleChanged(id, status);
      logLine({ ...status });
      reports.status(status);
      state?.report(status);
    },
    logEnds: (position) => state?.logEnds(position),
    stores: (key, value) => state?.stores(key, value),
    applied: (position, entry) => {
      if (isCurrent()) reports.applied(position, entry);
    },
    decided: (subject, value) => {
      if (isCurrent()) reports.decided(subject, value);
    },
    reached: (subject, value) => {
      if (isCurrent()) reports.add({ reached: subject, value });
    },
    serves: (subject) => {
      const answered = cluster.realTimeRules.serves(subject);
      return (version) => {
        const rule = isCurrent() ? answered(version) : undefined;
        if (rule !== undefined) reports.add({ broken: rule });
      };
    },
    holds: (subject, until) => {
      const rule = isCurrent() ? cluster.realTimeRules.holds(subject, startedAt + until, machine) : undefined;
      if (rule !== undefined) reports.add({ broken: rule });
    },
    broken: (rule) => {
      if (isCurrent()) reports.add({ broken: rule });
    },
    log: (text) => logLine({ log: text }),
  };
}

/**
 * Limits the delay `lateMs` of a reply, so that the reply arrives before the caller times out and would ignore it.
 * `leftMs` is the time that remains until the timeout.
 */
const inTime = (lateMs: number, leftMs: number): number =>
  lateMs <= leftMs ? lateMs : Math.max(0, leftMs * (1 - (lateMs % 1) ** 2));

const replies = new Map<string, string>();
/**
 * Returns the name of the reply to a message. The name is cached because it is used as a map key, and looking up a
 * newly built string is slower.
 */
function replyTo(name: string): string {
  return replies.get(name) ?? (replies.set(name, `${name} reply`).get(name) as string);
}

/** Returns the size of a message if the link's bandwidth is limited, and 0 otherwise. */
const bytesOn = ({ path }: SimulatedLink, body: unknown): number =>
  path.shaping.bytesPerSecond === undefined || body === undefined ? 0 : JSON.stringify(body).length;

function diskOf(machine: SimulatedMachine, isCurrent: () => boolean): Host['disk'] {
  const { disk, context } = machine;
  /** The callers that are waiting for a sync, in the order of their calls. */
  const waiting: (() => void)[] = [];
  /**
   * A label for the last disk write, and the time of that write. For example, `push log after appendEntries` means that
   * the node appended to the list `log` after it received `appendEntries`.
   */
  let [kind, writtenAt] = ['', -1];
  return openJournal({
    contents: machine.contents,
    records: [],
    write: (record) => {
      if (!isCurrent()) return;
      const position = disk.unsynced.push(record) - 1;
      // Label the write with only the leading letters of the name under which the data is stored. The rest of that name
      // is usually a key or a number.
      kind = `${record[0]} ${/^[a-z]*/i.exec(record[1] as string)?.[0]} after ${machine.handles}`;
      context.onActivity?.('write', kind, machine.id);
      if (machine.handles.startsWith('late ')) context.onActivity?.('late write', kind, machine.id);
      if (writtenAt === context.now && machine.mayTearAt(position))
        context.onActivity?.('further write', kind, machine.id);
      writtenAt = context.now;
    },
    sync: () =>
      new Promise((done) => {
        const upTo = disk.durable + disk.unsynced.length;
        if (upTo === disk.durable) return done();
        waiting.push(done);
        const synced = kind;
        const write = (ms = machine.file?.syncMs() ?? context.delays.ofSync(machine.id)): void =>
          void machine.schedule(ms, () => {
            const stalledMs = context.delays.stalledMs(machine.id);
            if (stalledMs > 0) return write(Math.ceil(stalledMs));
            if (!machine.sync(upTo) || machine.crashesAt('after-sync')) return;
            context.onActivity?.('sync', synced, machine.id);
            machine.handles = 'sync';
            // Resume the callers in the order in which they called `sync`, up to and including the caller of the sync
            // that just finished. Earlier callers may still be waiting, because a later sync can finish first if the
            // clock has sped up.
            while (waiting.includes(done)) waiting.shift()?.();
          });
        // If the armed failpoint comes before the sync, defer the crash to the next simulation event. This lets the
        // node first send the messages that it is about to send. A real process also reaches its failpoint only after a
        // short delay.
        if (!machine.failpoint.startsWith('before')) return write();
        machine.schedule(0, () => {
          if (!machine.crashesAt('before-append', 'before-sync')) write();
        });
      }),
  });
}
