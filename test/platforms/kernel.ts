/**
 * Tests the `clock` fault on the newest kernel of Debian's unstable suite, in QEMU. The virtual machine contains only
 * Perl and the agent. The rest of Labrys runs on this machine, and talks to the agent through a serial port.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { PassThrough } from 'node:stream';
import { execa, execaSync } from 'execa';
import { Agent, agentFiles } from '../../harness/agent/agent.ts';
import { ProcessClocks } from '../../harness/agent/clocks/process-clocks.ts';
import { EnvironmentError } from '../../harness/errors.ts';
import { namespaceScript } from '../../harness/provision/local/enter-namespace.ts';
import { poll, readFileOf } from '../../harness/provision/processes.ts';
import { FILE, GuestFiles } from '../../harness/provision/vm/guest-files.ts';
import { findQemu, required } from '../../harness/provision/vm/tools.ts';
import { correctClock } from '../../harness/runtime.ts';

export interface PlatformResult {
  readonly what: string;
  readonly works: boolean;
  /** The error, if the check failed. If Labrys was expected to refuse, this is its explanation. */
  readonly detail?: string;
}

const CACHED_KERNEL = join(import.meta.dirname, '../../node_modules/.cache/labrys-kernel/vmlinuz');
const CACHE_MS = 7 * 86_400_000;
const DAY_S = 86_400;

/** A node in the virtual machine, and the agent that controls it. */
interface GuestNode {
  readonly agent: Agent;
  readonly pid: number;
  readonly clocks: ProcessClocks;
}

interface Check {
  readonly what: string;
  /** The line that tells `kernel-guest.pl` how to start the node. */
  readonly setup: string;
  /** Rejects if the check fails. */
  readonly run: (node: GuestNode) => Promise<string | void>;
}

/** The checks for the default boot parameters. Yama's setting 3 comes last, because it cannot be undone. */
const checks: readonly Check[] = [
  { what: 'clock skew as root', setup: 'root default', run: skews },
  { what: 'clock skew as an ordinary user', setup: 'user default', run: skews },
  { what: 'a paused node stays paused while its clock is skewed', setup: 'root default', run: staysPaused },
  {
    what: 'a node that is already traced is refused',
    setup: 'root default traced',
    run: refuses(/already tracing/),
  },
  { what: 'clock skew as an ordinary user with ptrace_scope=1', setup: 'user 1', run: skews },
  { what: 'clock skew as an ordinary user with ptrace_scope=2', setup: 'user 2', run: skews },
  { what: 'clock skew is refused with ptrace_scope=3', setup: 'root 3', run: refuses(/ptrace_scope is 3/) },
];
const neverCheck: Check = {
  what: 'clock skew is refused with proc_mem.force_override=never',
  setup: 'root default',
  run: refuses(/force_override is `never`/),
};

/**
 * Boots Debian's newest kernel and tries the `clock` fault on it. Resolves with the kernel's release and the result of
 * each check. Rejects with an {@link EnvironmentError} if QEMU is missing or the kernel cannot be downloaded.
 *
 * @param isShort Whether to try only an ordinary user's node and a paused node of root.
 */
export async function checkNewestKernel({ isShort = false } = {}): Promise<{
  readonly kernel: string;
  readonly results: readonly PlatformResult[];
}> {
  const path = await newestKernel();
  const results = await checkInGuest(path, '', isShort ? checks.slice(1, 3) : checks);
  if (!isShort) results.push(...(await checkInGuest(path, 'proc_mem.force_override=never', [neverCheck])));
  // The header of a kernel image contains the offset of a string that begins with the release.
  const image = readFileSync(path);
  const at = image.readUInt16LE(0x20e) + 0x200;
  return { kernel: image.toString('latin1', at, image.indexOf(' ', at)), results };
}

/**
 * Returns the path of the newest kernel in Debian's unstable suite. It is downloaded from this machine's Debian mirror
 * once a week, and is not installed. Rejects with an {@link EnvironmentError} if it cannot be downloaded, or if there
 * is no QEMU to run it.
 */
export async function newestKernel(): Promise<string> {
  findQemu();
  if (Date.now() - (statSync(CACHED_KERNEL, { throwIfNoEntry: false })?.mtimeMs ?? 0) < CACHE_MS)
    return CACHED_KERNEL;
  mkdirSync(dirname(CACHED_KERNEL), { recursive: true });
  using folder = mkdtempDisposableSync(`${CACHED_KERNEL}-`);
  const cwd = folder.path;
  const settings = `Dir::Cache=${cwd} Dir::State::Lists=${cwd}/lists Dir::State::status=/dev/null Dir::Etc::SourceList=${cwd}/sid.list
    Dir::Cache::pkgcache=packages.bin Dir::Etc::SourceParts=- Acquire::Languages=none Acquire::Check-Valid-Until=false APT::Sandbox::User=root`;
  const options = settings.split(/\s+(?=Dir|Acquire|APT)/).flatMap((setting) => ['-o', setting]);
  const apt = async (program: string, ...words: string[]): Promise<string> =>
    (await execa(program, [...options, ...words], { cwd, timeout: 120_000 })).stdout;
  try {
    const targets = ['indextargets', '--format', '$(REPO_URI)', 'Origin: Debian', 'Label: Debian'];
    const [mirror] = (await execa('apt-get', targets, { lines: true })).stdout;
    if (mirror === undefined) throw new Error('apt has no Debian mirror');
    const keys = '/usr/share/keyrings/debian-archive-keyring.gpg';
    writeFileSync(join(cwd, 'sid.list'), `deb [arch=amd64 signed-by=${keys}] ${mirror} sid main\n`);
    mkdirSync(join(cwd, 'lists/partial'), { recursive: true });
    await apt('apt-get', 'update', '--error-on=any');
    const needed = await apt('apt-cache', 'depends', '--recurse', '--important', 'linux-image-cloud-amd64');
    const [name] = /^linux-binary-\S+/m.exec(needed) ?? [];
    if (name === undefined) throw new Error('no package contains the kernel');
    await apt('apt-get', 'download', name);
    await execa('dpkg', ['--extract', ...globSync('*.deb', { cwd }), 'files'], { cwd });
    const [image = 'vmlinuz'] = globSync('files/**/vmlinuz*', { cwd });
    // Unlike the extracted file, the copy has the time of the download.
    copyFileSync(join(cwd, image), join(cwd, 'copy'));
    renameSync(join(cwd, 'copy'), CACHED_KERNEL);
    return CACHED_KERNEL;
  } catch (cause) {
    const reason = (cause as Error).message.trim().split('\n').at(-1);
    throw new EnvironmentError(`Debian’s newest kernel cannot be downloaded: ${reason}`, { cause });
  }
}

/** Returns an initial RAM disk with Perl and the agent. */
function ramDisk(): Buffer {
  const files = new GuestFiles();
  const perl = '/usr/bin/perl';
  const libraries = execaSync('ldd', [perl]).stdout.match(/\/\S+/g) ?? [];
  for (const path of [perl, ...libraries, ...globSync('/usr/lib/*/perl-base')]) files.add(path);
  const scripts = {
    ...agentFiles(),
    'namespace.pl': namespaceScript,
    init: join(import.meta.dirname, 'kernel-guest.pl'),
  };
  for (const [name, path] of Object.entries(scripts)) files.put(`/${name}`, readFileSync(path), FILE | 0o755);
  return Buffer.concat([...files.archive()]);
}

async function checkInGuest(
  kernel: string,
  parameters: string,
  wanted: readonly Check[],
): Promise<PlatformResult[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'labrys-kernel-'));
  writeFileSync(join(folder.path, 'initrd'), ramDisk());
  const machine =
    '-m 256 -nodefaults -display none -no-reboot -serial file:console -serial stdio -initrd initrd';
  const boot = [
    '-kernel',
    kernel,
    '-append',
    `console=ttyS0 quiet panic=-1 mitigations=off cryptomgr.notests ${parameters}`,
  ];
  const qemu = spawn(
    required('setpriv', 'util-linux'),
    ['--pdeathsig', 'KILL', findQemu().path, ...machine.split(' '), ...boot],
    {
      cwd: folder.path,
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  );
  const closed = once(qemu, 'close');
  // The agent's responses have several words, and the lines of kernel-guest.pl have one.
  let responses = new PassThrough();
  const others = new PassThrough({ objectMode: true });
  createInterface({ input: qemu.stdout })
    .on('line', (line) => (line.includes(' ') ? responses.write(`${line}\n`) : others.write(line)))
    .on('close', () => others.end());
  const lines = others[Symbol.asyncIterator]();
  const nextLine = async (): Promise<string> => {
    const { value } = await lines.next();
    if (typeof value === 'string') return value;
    throw new Error(`the virtual machine has ended: ${readFileSync(join(folder.path, 'console'), 'utf8')}`);
  };
  const results: PlatformResult[] = [];
  try {
    for (const { what, setup, run } of wanted) {
      await nextLine();
      qemu.stdin.write(`${setup}\n`);
      const pid = Number(await nextLine());
      const agent = new Agent(qemu.stdin, (responses = new PassThrough()));
      {
        await using clocks = new ProcessClocks(
          agent,
          async () => [pid],
          () => {},
        );
        results.push(
          await run({ agent, pid, clocks }).then(
            (detail) => ({ what, works: true, ...(detail && { detail }) }),
            ({ message }: Error) => ({ what, works: false, detail: message }),
          ),
        );
      }
      // The agent exits without responding to this request.
      qemu.stdin.write('0 finish\n');
    }
    return results;
  } finally {
    qemu.kill('SIGKILL');
    await closed;
  }
}

/** Waits until the time that the node itself reports is ahead by the given number of days. */
async function expectDaysAhead({ agent }: GuestNode, days: number): Promise<void> {
  const isAhead = async (): Promise<boolean> => {
    const shown = Number(await readFileOf(agent, 'self', '/tmp/time'));
    const [correct] = await agent.request('times');
    return Math.round((shown - Number(correct) / 1e9) / DAY_S) === days;
  };
  if (!(await poll(isAhead, 30_000))) throw new Error(`the node’s clock is not ${days} days ahead`);
}

async function skews(node: GuestNode): Promise<void> {
  await node.clocks.set('wall', { offsetMs: 2 * DAY_S * 1000 });
  await expectDaysAhead(node, 2);
  const [reading] = await node.clocks.read();
  if (Math.round((reading?.wall.offsetMs ?? 0) / 1000 / DAY_S) !== 2)
    throw new Error('the probe saw no skew');
  await node.clocks.set('wall', correctClock);
  await expectDaysAhead(node, 0);
}

async function staysPaused(node: GuestNode): Promise<void> {
  const { agent, pid, clocks } = node;
  const isPaused = async (): Promise<boolean> =>
    /\) T /.test(await readFileOf(agent, 'self', `/proc/${pid}/stat`));
  await agent.request('signal', 'STOP', pid);
  await poll(isPaused, 30_000);
  await clocks.set('wall', { offsetMs: DAY_S * 1000 });
  if (!(await isPaused())) throw new Error('the node was resumed');
  await agent.request('signal', 'CONT', pid);
  await expectDaysAhead(node, 1);
}

/** Returns a check that the fault is refused with a matching explanation, and that it can still be healed. */
function refuses(explanation: RegExp): Check['run'] {
  return async (node) => {
    const outcome = await node.clocks.set('wall', { offsetMs: DAY_S * 1000 }).then(
      () => 'the fault was not refused',
      ({ message }: Error) => message,
    );
    if (!explanation.test(outcome)) throw new Error(outcome);
    await node.clocks.set('wall', correctClock);
    await expectDaysAhead(node, 0);
    return outcome.replace(/^process \d+: /, '');
  };
}
