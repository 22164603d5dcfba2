/** Finds QEMU and the guest's kernel, both of which come from the Linux distribution. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { execaSync } from 'execa';
import { EnvironmentError } from '../../errors.ts';
import { commandPath } from '../../support/command-path.ts';
import { sha256 } from '../../support/sha256.ts';
import { attempt } from './guest-files.ts';
import { GUEST_PATH } from './programs.ts';

/**
 * The kernel modules that the guest needs. They support its channels to the host, the network of the `local` runtime,
 * the shaper, labfs and container images.
 */
const MODULES = `virtio_pci virtio_console veth bridge crc32c_generic nf_tables nfnetlink_queue nft_queue nft_reject_inet fuse overlay`;
const INSTALL_KERNEL = 'apt-get install linux-image-cloud-amd64';

export interface Qemu {
  readonly path: string;
  /** The path of qemu-img. */
  readonly imageTool: string;
  readonly version: string;
}

export interface Kernel {
  readonly path: string;
  /** The kernel's release name, followed by the first digits of the kernel file's SHA-256 hash. */
  readonly version: string;
  /** The paths of the kernel modules that the guest loads at boot, in load order. */
  readonly modules: readonly string[];
  /**
   * The path of the kernel module that lets the host tell the guest which test to run. The list has one element, or
   * none if the module is built into the kernel.
   */
  readonly jobModules: readonly string[];
}

export interface Tools {
  readonly qemu: Qemu;
  readonly kernel: Kernel;
}

/** Finds QEMU and a kernel. If either is missing, throws an {@link EnvironmentError} that says what to install. */
export const findTools = (): Tools => ({ qemu: findQemu(), kernel: findKernel() });

/**
 * Finds QEMU. Throws an {@link EnvironmentError} if it is not installed. It also throws on any platform other than x64
 * Linux, because the guest has to run this machine's programs.
 */
export function findQemu(): Qemu {
  if (process.platform !== 'linux' || process.arch !== 'x64')
    throw new EnvironmentError(
      `the guest runs this machine’s programs, so it needs Linux on x64, but this is ${process.platform} on ${process.arch}`,
      { hint: 'Choose another runtime.' },
    );
  const path = required('qemu-system-x86_64', 'qemu-system-x86 qemu-utils');
  const [first = ''] = execaSync(path, ['--version'], { lines: true }).stdout;
  return { path, imageTool: required('qemu-img', 'qemu-utils'), version: first.replace(/^.*?version /, '') };
}

/**
 * Finds the kernel for the guest. This is the file specified by `LABRYS_VM_KERNEL`, or by default the newest kernel in
 * /boot, with a preference for kernels built for virtual machines. If the kernel is in `DIR/boot`, its modules must be
 * in `DIR/lib/modules` or `DIR/usr/lib/modules`. Newer packages keep the kernel next to its modules instead, as
 * `DIR/usr/lib/modules/RELEASE/vmlinuz`, which works too.
 *
 * Throws an {@link EnvironmentError} if there is no kernel that the
 * current user can read.
 */
export function findKernel(): Kernel {
  const order = (path: string): string => `${Number(/cloud|kvm/.test(path))}${path}`;
  const installed = globSync('/boot/vmlinuz-*').toSorted((a, b) =>
    order(b).localeCompare(order(a), 'en', { numeric: true }),
  );
  const path = process.env['LABRYS_VM_KERNEL'] || installed[0];
  if (path === undefined)
    throw new EnvironmentError('there is no kernel in /boot', {
      hint: `Install one: ${INSTALL_KERNEL}. Or unpack its package, and set LABRYS_VM_KERNEL=DIR/boot/vmlinuz-RELEASE.`,
    });
  const content = attempt(() => readFileSync(path));
  const isWithModules = basename(path) === 'vmlinuz';
  const release = isWithModules ? basename(dirname(path)) : basename(path).replace(/^vmlinuz-/, '');
  const base = (isWithModules ? ['../../..'] : ['..', '../usr'])
    .map((up) => join(dirname(path), up))
    .find((folder) => existsSync(join(folder, 'lib/modules', release, 'modules.dep')));
  if (content === undefined || base === undefined)
    throw new EnvironmentError(`${path}: ${content ? 'its modules are missing' : 'it cannot be read'}`, {
      hint: 'Unpack a kernel package (apt-get download, dpkg -x PACKAGE DIR, depmod -b DIR RELEASE), and set LABRYS_VM_KERNEL=DIR/boot/vmlinuz-RELEASE.',
    });
  const modprobe = required('modprobe', 'kmod');
  const filesOf = (names: string): readonly string[] => {
    const words = ['-C', '/dev/null', '-d', base, '-S', release, '--show-depends', '-a', ...names.split(' ')];
    const { stdout } = execaSync(modprobe, words, { reject: false });
    return [...new Set([...stdout.matchAll(/^insmod (\S+)/gm)].map(([, file = '']) => file))];
  };
  const version = `${release} ${sha256(content).slice(0, 12)}`;
  return { path, version, modules: filesOf(MODULES), jobModules: filesOf('qemu_fw_cfg') };
}

/**
 * Returns the path of a program. If it is not installed, throws an {@link EnvironmentError} that names the Debian
 * package to install.
 */
export function required(program: string, debianPackage: string): string {
  const path = commandPath(program) ?? commandPath(program, GUEST_PATH);
  if (path !== undefined) return path;
  throw new EnvironmentError(`${program}: not on PATH`, {
    hint: `Install it: apt-get install --no-install-recommends ${debianPackage}`,
  });
}
