import type { ExitStatus, NodeDisk, Recipe, Release } from '../runtime.ts';
import type { ClientRelay } from './client-relay.ts';
import type { DataCopier } from './initial-data.ts';
import type { Machine, Start } from './machine.ts';
import type { NodeEnd } from './network.ts';
import type { RunningContainer } from './processes.ts';

/** The paths of a sandbox's directories, as seen by the node. */
export interface Folders {
  /** The node's data directory, unless the node uses a fault-injecting disk. */
  readonly data: string;
  /**
   * The directory that holds the instructions for `hold`, the program that starts the node (see hold.c).
   * Fault-injecting disks are also mounted inside it.
   */
  readonly hold: string;
}

/**
 * The sandbox directories inside a container. Their names do not collide with directories that already exist in images.
 */
export const inContainer: Folders = { data: '/labrys-data', hold: '/labrys-hold' };

/**
 * The environment in which one node runs. It consists of a network namespace and directories, both of which outlive the
 * node's processes. The sandbox's first process is `hold`, which starts the node on request.
 */
export interface Sandbox extends NodeEnd {
  readonly machine: Machine;
  readonly container: RunningContainer;
  readonly folders: Folders;
  /** Starts a program as the node's user, with the node's working directory and environment variables. */
  readonly start: Start;
  /**
   * The names of the variables that the node inherits from its machine. It is absent for a container, whose variables
   * come from its image.
   */
  readonly inherited?: readonly string[];
  /** The relay through which clients in this process reach the node, if they have no direct route to it. */
  readonly relay?: ClientRelay;
  /**
   * The directory to which the files in {@link Recipe.upload} are copied. It is absent if this sandbox needs no
   * uploads.
   */
  readonly uploadDir?: string;
  /**
   * Makes the programs and files that a recipe refers to available in the sandbox, and returns the recipe that should
   * be started.
   */
  prepare?(recipe: Recipe): Promise<Recipe>;
  /** Returns the means of copying {@link Recipe.initialData} into a directory, if the sandbox supports that. */
  readonly copierTo?: (folder: string) => DataCopier;
  /**
   * The container for the node's new version, if that version uses a different image. It shares the network namespace
   * and the data directory with the original container.
   */
  readonly upgraded?: Pick<Sandbox, 'container' | 'start' | 'image'>;
  /**
   * Replaces the node's container with one that runs the given version, and resolves with a description of the new
   * image. It is used only for nodes that are managed by other software (see {@link restarter}).
   */
  readonly install?: (release: Release) => Promise<string>;
  /** The ports whose numbers in this sandbox differ from those that the system declares, keyed by port name. */
  readonly ports?: Readonly<Record<string, number>>;
  /** A description of the node's container image for reports, if the image is known. */
  readonly image?: string;
  /**
   * The fault-injecting disk that holds the node's volumes, if there is one. It is used only for nodes that are managed
   * by other software (see {@link restarter}).
   */
  readonly disk?: NodeDisk;
  /**
   * Controls the node's restarts if the node is managed by other software, such as Kubernetes or Compose. The sandbox
   * of such a node has no `hold` process.
   */
  readonly restarter?: Restarter;
}

/** Controls the restarts of a node that Labrys did not start itself. */
export interface Restarter {
  /**
   * The name of the software that restarts the node automatically, such as `Kubernetes`. It is absent if the node stays
   * down until {@link restarted} is called.
   */
  readonly name?: string;
  /**
   * Gives the node's new container the same restart policy as the original one. Call it after {@link Sandbox.install}
   * has replaced the container.
   */
  restorePolicy?(): Promise<void>;
  /** Returns the node's current container, or `undefined` if no container is running. */
  find(): Promise<RunningContainer | undefined>;
  /** Resolves once the node is running again. */
  restarted(): Promise<void>;
  /**
   * Returns true if the node is about to be restarted automatically. This distinguishes a node that is briefly without
   * processes from one that will stay down.
   */
  isComingBack?(): Promise<boolean>;
  takeRestart?(): Promise<ExitStatus | undefined>;
  /** Kills the node in a way that does not trigger its restart policy. */
  kill?(): Promise<void>;
  stop?(timeoutMs: number): Promise<'ended' | 'killed'>;
  exitStatus?(): Promise<ExitStatus | undefined>;
}
