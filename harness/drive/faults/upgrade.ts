import type { Replacement, Upgrade } from '../../fault.ts';
import type { Node, Release } from '../../runtime.ts';
import type { DriveRequest } from '../request.ts';
import { versionAt } from '../start/system-version.ts';
import { messageOf } from '../timeout.ts';

export interface UpgradeRequest extends DriveRequest {
  /** Starts a node and waits until it is ready. */
  readonly restart: (node: Node) => Promise<void>;
}

/** Replaces nodes for the `upgrade` fault, and records in the history which version each node runs. */
export class RollingUpgrade implements Upgrade {
  readonly nodes: readonly Node[];
  readonly failed = new Set<Release>();
  latest: Upgrade['latest'] = { release: 'new', at: 0 };
  readonly #request: UpgradeRequest;
  readonly #releases = new Map<Node, Release>();
  /** The time at which the faults began, in nanoseconds. */
  #began = 0;
  #steps = 0;

  constructor(request: UpgradeRequest) {
    this.#request = request;
    this.nodes = request.cluster.nodes.filter((node) => node.install !== undefined);
  }

  /** Records the initial version of every node. Call this right before the main phase. */
  async begin(): Promise<void> {
    await Promise.all(this.nodes.map((node) => this.#annotateVersion(node, 0)));
    this.#began = this.#request.time.now();
  }

  readonly releaseOf = (node: Node): Release => this.#releases.get(node) ?? 'old';

  /**
   * Estimates how many more times a node's version can be replaced. If the nodes take longer to restart than planned,
   * the run ends before the last planned replacements.
   */
  readonly stepsLeft = (): number => {
    const { plan, faults, time } = this.#request;
    const upgrading = new Set(
      faults.filter(({ needs }) => needs.includes('upgrade')).map(({ name }) => name),
    );
    const planned = plan.faults.filter(({ fault }) => upgrading.has(fault)).map(({ atMs }) => atMs);
    const nowMs = (time.now() - this.#began) / 1e6;
    const [firstMs = 0] = planned;
    const msPerStep = this.#steps === 0 ? 0 : (nowMs - firstMs) / this.#steps;
    const leftMs = Math.max(1, (plan.phases[0]?.seconds ?? Infinity) * 1000 - nowMs);
    return Math.min(1 + planned.filter((atMs) => atMs > nowMs + 1).length, Math.ceil(leftMs / msPerStep));
  };

  async replace(node: Node, release: Release): Promise<Replacement> {
    const [before, image] = [this.releaseOf(node), node.image];
    this.#steps++;
    this.latest = { release, at: this.#request.time.now() };
    let started = this.#start(node, release);
    await started.installed;
    const how =
      node.image === image
        ? `it was started with the ${release} settings`
        : `its image changed from ${image} to ${node.image}`;
    const settle = async (): Promise<void> => {
      await started.ready;
      if (this.releaseOf(node) !== release || (await node.state()) !== 'dead') return;
      this.failed.add(release);
      // Roll back to the previous release, as an operator would.
      started = this.#start(node, before);
      await started.ready;
    };
    return { how, settle };
  }

  /**
   * Installs a release on a node and starts it. The `ready` promise never rejects, so callers must check the node's
   * state after waiting for it.
   */
  #start(node: Node, release: Release): { readonly installed: Promise<void>; readonly ready: Promise<void> } {
    const { restart, time, log } = this.#request;
    const installed = (async () => {
      await node.install?.(release);
      this.#releases.set(node, release);
    })();
    const ready = installed.then(async () => {
      const since = time.now();
      try {
        await restart(node);
        await node.confirmInstall?.();
      } finally {
        await this.#annotateVersion(node, since);
      }
    });
    const onError = (error: unknown): void =>
      log({ node: node.name, message: `is not ready with the ${release} version`, error: messageOf(error) });
    return { installed, ready: ready.catch(onError) };
  }

  async #annotateVersion(node: Node, since: number): Promise<void> {
    const release = this.releaseOf(node);
    const version = await versionAt(node, this.#request).catch(() => undefined);
    const what = `${node.name} runs the ${release} version${version === undefined ? '' : `, ${version}`}`;
    this.#request.recorder.annotate('version', what, {
      nodes: [node.name],
      details: { release, version, since },
    });
  }
}
