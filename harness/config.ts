import type { KnownProblem } from './known-problem.ts';

/** The project's configuration, exported by `labrys.config.ts`. */
export interface Config {
  /** The machines for `--runtime ssh`. Labrys never connects to a machine that is not listed here. */
  readonly ssh?: SshConfig;
  /** The cluster for `--runtime kubernetes`. */
  readonly kubernetes?: KubernetesConfig;
  /**
   * The tests that `labrys nightly` runs. Each is written as the arguments of `labrys test`, such as
   * `raft -w set --nemesis partition,kill`.
   */
  readonly nightly?: readonly string[];
  /**
   * The problems that the team already knows about, in addition to those that the systems declare. A nightly run also
   * reports when one of them has been fixed.
   */
  readonly known?: readonly KnownProblem[];
  /**
   * The GitHub users or teams who are responsible for violations, keyed by signature prefix. The key `*` matches all
   * remaining signatures. For example: `{ 'mykv/set': ['ada'], '*': ['my-org/storage'] }`.
   */
  readonly owners?: Readonly<Record<string, readonly string[]>>;
}

export interface KubernetesConfig {
  /** The kubeconfig context to use. The default is the current context. */
  readonly context?: string;
  /**
   * A label selector, such as `app=etcd`, for testing pods that already exist. The matching pods become the nodes, in
   * the order of their names, and Labrys changes them only by injecting faults. Without a selector, Labrys creates a
   * pod for each node.
   */
  readonly selector?: string;
  /**
   * The namespace that contains the existing pods and the {@link pullSecrets}. The default is the context's namespace,
   * or `default` if it has none.
   */
  readonly namespace?: string;
  /** The name of the container that acts as the node in each existing pod. The default is the pod's first container. */
  readonly container?: string;
  /**
   * The command that copies an image to the cluster’s machines, such as `['kind', 'load', 'docker-image']`. Labrys
   * appends the name of the image.
   */
  readonly load?: readonly string[];
  /**
   * The registry for the images that Labrys builds, such as `registry.example.com/team`. Labrys uploads them with
   * `docker push`, and the cluster pulls them from there.
   */
  readonly registry?: string;
  /**
   * The names of the secrets that are needed to pull images. They are copied from {@link namespace} to the namespace of
   * each run.
   */
  readonly pullSecrets?: readonly string[];
  /** Restricts the pods of nodes and clients to machines with these labels. */
  readonly nodeSelector?: Readonly<Record<string, string>>;
  /** The Kubernetes tolerations to set on the pods of nodes and clients. */
  readonly tolerations?: readonly KubernetesToleration[];
  /** The resource requests and limits of each container. */
  readonly resources?: KubernetesResources;
  /**
   * The resource requests and limits for Labrys' own containers, that is, its agents and the pod that runs the clients.
   * The default is {@link resources}.
   */
  readonly helperResources?: KubernetesResources;
  /** Additional labels for the run's namespace and all its pods. */
  readonly labels?: Readonly<Record<string, string>>;
}

/** A toleration, in the same format as in a Kubernetes pod specification. */
export interface KubernetesToleration {
  readonly key?: string;
  readonly operator?: 'Equal' | 'Exists';
  readonly value?: string;
  readonly effect?: 'NoSchedule' | 'PreferNoSchedule' | 'NoExecute';
  readonly tolerationSeconds?: number;
}

/**
 * Resource requests and limits, in the same format as in a Kubernetes container specification. For example:
 * `{ limits: { cpu: '1', memory: '1Gi' } }`.
 */
export interface KubernetesResources {
  readonly requests?: Readonly<Record<string, string>>;
  readonly limits?: Readonly<Record<string, string>>;
}

export interface SshConfig extends SshAccess {
  /**
   * The machines, each given as an object or as `user@host:port`. A run needs one machine per node, and uses the first
   * available machines in this list.
   */
  readonly hosts: readonly (string | SshHost)[];
  /**
   * The jump host for all machines that do not specify their own. Separate multiple jump hosts with commas, as in
   * `ssh -J`.
   */
  readonly jump?: string | SshJump;
}

/**
 * The settings for connecting to a machine. A host's own settings override those in {@link SshConfig}, which in turn
 * override the configuration of ssh itself.
 */
export interface SshAccess {
  /** The user to log in as. It must be `root`, or a user who can run `sudo -n` without a password. */
  readonly user?: string;
  readonly port?: number;
  /** The path of a private key. A key with a passphrase must be loaded into the ssh agent. */
  readonly key?: string;
  /** Whether to use the keys in the ssh agent. The default is true. The agent is never forwarded. */
  readonly agent?: boolean;
  /** The path of the `known_hosts` file. */
  readonly knownHosts?: string;
  /**
   * The ssh configuration file, or `none`, as with `ssh -F`. By default, ssh reads `~/.ssh/config` and the system-wide
   * configuration.
   */
  readonly config?: string;
}

export interface SshJump extends SshAccess {
  /** A host name or an address. */
  readonly host: string;
  /**
   * The fingerprint of the host key, in the form `SHA256:…` that `ssh-keygen -lf` prints. If it is set, the host key is
   * checked against it instead of `known_hosts`.
   */
  readonly fingerprint?: string;
}

export interface SshHost extends SshJump {
  /** The name that identifies the machine in `--hosts` and in messages. The default is the value of `host`. */
  readonly name?: string;
  /** The IPv4 address at which other nodes reach this machine. The default is the address of the ssh connection. */
  readonly address?: string;
  /**
   * The directory in which Labrys creates a subdirectory `labrys` for the run's files. The files are removed after the
   * run. The default is `/var/tmp`.
   */
  readonly folder?: string;
  /** The jump host for this machine. */
  readonly jump?: string | SshJump;
}

export function defineConfig(config: Config): Config {
  return config;
}
