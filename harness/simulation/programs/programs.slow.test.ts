import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, test, vi } from 'vitest';
import diskFull from '../../../nemesis/disk-full.ts';
import powerFailure from '../../../nemesis/power-failure.ts';
import { nodeCommand } from './command.ts';
import { runProgram, withPrograms, type SimulatedTestCluster } from './testing/cluster.ts';
import { Reuse } from './threads.ts';

// These tests are CPU-bound, so they take a long time on a busy machine.
vi.setConfig({ testTimeout: 300_000 });

const fixture = (name: string): string => join(import.meta.dirname, 'testing', name);

test('clocks, random numbers and the machine depend on the seed only', async () => {
  const run = (seed: number) => runProgram([fixture('unpredictable.mjs')], { seed });
  const [first, again, other] = [await run(1), await run(1), await run(2)];
  expect(first.stdout).toMatch(/^slept: 1:00:00\.000/);
  expect(again.stderr).toBe(first.stderr);
  const printed = ({ stderr }: typeof first) =>
    JSON.parse(stderr) as { times: object; random: unknown[]; machine: unknown };
  const { times, random, machine } = printed(first);
  for (const [name, ms] of Object.entries(times))
    expect(Math.floor((ms as number) / 1000), name).toBe(1_700_003_600);
  for (const [i, value] of random.entries())
    if (value !== null) expect(printed(other).random[i]).not.toEqual(value);
  expect(machine).toEqual(['n1', '/simulated/tmp', '/simulated/data']);
});

describe('a thread is reused for another incarnation', () => {
  /**
   * Runs the program in two separate simulations, restarting it once in each. Returns the output of each simulation.
   */
  async function incarnations(program: string | readonly string[], reuse?: Reuse): Promise<string[]> {
    const script = async ({ nodes: { n1 }, sleep }: SimulatedTestCluster<'n1'>): Promise<string> => {
      await sleep(3_700_000);
      await n1.kill();
      await n1.start();
      await sleep(3_700_000);
      return n1.printed() + n1.printed('stderr');
    };
    const inWorld = (seed: number) => withPrograms({ n1: program }, script, { seed, reuse });
    return [await inWorld(1), await inWorld(2)];
  }

  test('in which the program finds nothing of the last one', async () => {
    const program = ['--no-warnings', fixture('untidy.mjs')];
    const reuse = new Reuse();
    const fresh = await incarnations(program);
    expect(fresh[0]?.match(/all is left behind/g)).toHaveLength(2);
    expect(await incarnations(program, reuse)).toEqual(fresh);
    expect(reuse.threads).toBe(3);
  });

  test('which may be the first to use SQLite', async () => {
    const source = `const fs = require('fs');
      if (fs.existsSync('lived')) console.log(new (require('node:sqlite').DatabaseSync)('db').isOpen);
      fs.writeFileSync('lived', '');`;
    const reuse = new Reuse();
    const printed = expect.stringMatching(/^true\n/) as string;
    expect([await incarnations(source, reuse), reuse.threads]).toEqual([[printed, printed], 3]);
  });

  const block = 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1e7)';

  test.each([
    ['was killed in the middle of a function', block],
    ['has called exit', 'process.exit(1)'],
    ['has aborted', 'process.abort()'],
  ])('also if the program %s, and nothing more of it has an effect', async (_, end) => {
    const source = `const fs = require('fs');
      console.log('up', fs.existsSync('late'));
      setImmediate(() => { try { ${end}; } finally { console.log('late'); fs.writeFileSync('late', ''); } });`;
    const reuse = new Reuse();
    const printed = 'up false\nup false\n';
    expect([await incarnations(source, reuse), reuse.threads]).toEqual([[printed, printed], 3]);
  });

  test.each([
    ['never leaves a function', `for (;;) try { ${block} } catch {}`],
    ['has changed a global for good', 'Object.defineProperty(globalThis, "a", { value: 1 })'],
    ['has an observer', 'new PerformanceObserver(() => {}).observe({ type: "http" })'],
    ['uses domains', 'require("domain").create().on("error", () => {}).run(() => setTimeout(() => a.b))'],
    ['captures exceptions', 'process.setUncaughtExceptionCaptureCallback(() => {}); setTimeout(() => a.b)'],
    ...[
      'events.defaultMaxListeners = 11',
      'util.inspect.defaultOptions.depth = 9',
      'stream.setDefaultHighWaterMark(true, 1)',
      'net.setDefaultAutoSelectFamily(false)',
      'dns.setDefaultResultOrder("ipv6first")',
    ].map((setting) => [`sets ${setting}`, setting.replace(/^\w+/, 'require("$&")')]),
  ])('but not if the program %s', async (_, source) => {
    const reuse = new Reuse();
    const printed = await incarnations(`console.log('up'); setTimeout(() => {}, 1e7); ${source}`, reuse);
    expect([printed, reuse.threads]).toEqual([['up\nup\n', 'up\nup\n'], 0]);
  });
});

// programs.e2e.test.ts repeats this test in a different time zone and locale.
test('the time zone is UTC and the locale is en-US', async () => {
  const program = [fixture('locale.mjs')];
  const env = { TZ: 'UTC', LC_ALL: 'en_US.UTF-8' };
  const real = await promisify(execFile)(process.execPath, program, { env });
  const { stdout, stderr } = await runProgram(program);
  expect((stdout + stderr).split('\n')).toEqual(real.stdout.split('\n'));
});

describe('the end of a program', () => {
  test.each([
    ['process.exit(3); console.log("later")', { code: 3, stdout: '' }],
    [
      'setTimeout(() => { throw new Error("boom") }, 5)',
      { code: 1, stderr: expect.stringContaining('Error: boom') as string },
    ],
    [
      'Promise.reject(new Error("boom"))',
      { code: 1, stderr: expect.stringContaining('Error: boom') as string },
    ],
  ])('%s', async (source, expected) => {
    expect(await runProgram(source)).toMatchObject(expected);
  });

  test('SIGTERM ends it, unless it has a listener, and SIGKILL follows', async () => {
    const server = 'const server = require("net").createServer().listen(80);';
    const programs = {
      plain: server,
      orderly: `${server} process.on('SIGTERM', () => server.close())`,
      stubborn: `${server} process.on('SIGTERM', () => {})`,
    };
    const ends = await withPrograms(programs, ({ nodes }) =>
      Promise.all(
        Object.values(nodes).map(async (node) => [await node.stop?.(1000), await node.exitStatus?.()]),
      ),
    );
    expect(ends).toEqual([
      ['ended', { signal: 'SIGTERM' }],
      ['ended', { code: 0 }],
      ['killed', { signal: 'SIGKILL' }],
    ]);
  });
});

describe('what would leave the simulation ends the run, even if the program catches errors', () => {
  test.each([
    ['require("child_process").exec("true")', 'child processes'],
    ['require("child_process").execSync("true")', 'child processes'],
    ['new BroadcastChannel("all")', 'communication between threads'],
    ['require("net").connect("/tmp/socket")', 'Unix sockets'],
    ['require("dns").reverse("10.0.0.1", () => {})', 'DNS queries'],
    ['require("fs").watch(".")', 'fs.watch'],
    ['require("fs").openAsBlob(process.execPath)', 'fs.openAsBlob'],
    [
      'require("fs").writeFileSync("/tmp/escaped", "")',
      'a file outside its own disk for writing ./tmp/escaped',
    ],
    ['new (require("node:sqlite").DatabaseSync)("/tmp/db")', 'outside its own disk'],
    [
      'new (require("node:sqlite").DatabaseSync)("db").exec("create virtual table t using fts4")',
      'an SQLite extension .fts4',
    ],
    ['require("crypto").generateKeyPairSync("ed25519")', 'keys that OpenSSL generates at random'],
    [
      `const ecdh = require("crypto").createECDH("prime256v1"), d = Buffer.alloc(32, 1); ecdh.setPrivateKey(d);
      const [x, y] = [1, 33].map((at) => ecdh.getPublicKey().toString("base64url", at, at + 32));
      require("crypto").createSign("sha256").sign({ format: "jwk", key: { kty: "EC", crv: "P-256", x, y, d: d.toString("base64url") } })`,
      'randomized OpenSSL signatures',
    ],
  ])('%s', async (source, what) => {
    await expect(runProgram(`try { ${source} } catch {}`)).rejects.toThrow(
      new RegExp(`^n1 uses .*${what}.*cannot be simulated, because`),
    );
  });

  test('a program may do without an add-on, but its failure is then no crash', async () => {
    const load = 'process.dlopen({}, "/x/fast.node")';
    expect(await runProgram(`try { ${load} } catch { console.log('slow') }`)).toMatchObject({
      code: 0,
      stdout: 'slow\n',
    });
    await expect(runProgram(load)).rejects.toThrow('a native add-on (/x/fast.node)');
  });

  test('a function of a binding is refused if nobody has reviewed it', async () => {
    const source = `const { internalBinding } = require('internal/test/binding');
      const list = process.moduleLoadList;
      // As if a newer Node had added it: it is there when the binding is loaded.
      const observer = Object.getPrototypeOf(list);
      Object.setPrototypeOf(list, Array.prototype);
      internalBinding('zlib').compressOnServer = () => console.log('escaped');
      Object.setPrototypeOf(list, observer).push('Internal Binding zlib');
      internalBinding('zlib').compressOnServer();`;
    await expect(runProgram(source)).rejects.toThrow(
      /of Node v.* that has not been reviewed .zlib.compressOnServer/,
    );
  });
});

test('a package is replaced for `require` and `import`, and modules are preloaded', async () => {
  const source = 'console.log(require("native").sep); import("native").then(({ sep }) => console.log(sep))';
  const replacedPackages = { native: './replacement.cjs' };
  const { stdout } = await runProgram(['--no-warnings', '-r', fixture('replacement.cjs'), '-e', source], {
    replacedPackages,
  });
  expect(stdout).toBe('loaded\n|\n|\n');
});

test('variables are read from files, unless the environment has them', async () => {
  const options = ['--env-file', fixture('variables.txt'), '--env-file-if-exists=.env'];
  const { stdout } = await runProgram([...options, '-e', 'console.log(process.env.FIRST, process.env.HOME)']);
  expect(stdout).toBe('one /simulated/data\n');
});

test('a recipe that does not start a program with `node` is refused', () => {
  expect(() => nodeCommand({ command: ['etcd'] })).toThrow('etcd cannot be simulated');
  expect(() => nodeCommand({ command: ['node', 'a.js'], env: { NODE_OPTIONS: '--watch' } })).toThrow(
    'the option --watch',
  );
  expect(
    nodeCommand({
      command: ['/bin/node', '--max-old-space-size=9', '-C', 'dev', '--import', 'x', 'a.js', '-r'],
    }),
  ).toEqual({
    file: 'a.js',
    args: ['-r'],
    options: ['--conditions=dev'],
    preloads: [['import', 'x']],
  });
});

describe('faults', () => {
  /** A client that sends a number every 100 ms, and prints how its connection ends. */
  const client = `const socket = require('net').connect(80, 'server').on('error', ({ code }) => console.log(code)).on('end', () => console.log('end'));
    let n = 0; setInterval(() => socket.write(++n + ' '), 100); socket.resume()`;
  const server = `require('net').createServer((socket) => socket.on('error', () => {}).pipe(process.stdout)).listen(80)`;
  const link = { from: 'client', to: 'server' };
  const numbersIn = (text: string): number[] => text.trim().split(' ').map(Number);

  test.each([
    ['a cut', { cuts: [link] }],
    ['loss', { shaping: [{ ...link, loss: 0.5 }] }],
    ['a hold', { shaping: [{ ...link, hold: true }] }],
    ['a pause', { pause: true }],
  ] as const)('%s delays the bytes of a connection, which all arrive in order', async (_, fault) => {
    const [during, after] = await withPrograms({ server, client }, async ({ nodes, network, sleep }) => {
      await sleep(1000);
      if ('cuts' in fault) await network.setCuts(fault.cuts);
      else if ('shaping' in fault) await network.setShaping?.(fault.shaping);
      else await nodes.server.pause();
      await sleep(5000);
      const printed = nodes.server.printed();
      await Promise.all([network.setCuts([]), network.setShaping?.([]), nodes.server.resume()]);
      await sleep(20_000);
      return [numbersIn(printed), numbersIn(nodes.server.printed())];
    });
    expect(during.length).toBeLessThan(50);
    expect(after.length).toBeGreaterThan(250);
    expect(after).toEqual(after.map((__, i) => i + 1));
  });

  test('a peer that is killed ends the connection, or resets it if it had unread data', async () => {
    const endOf = (isPaused: boolean) =>
      withPrograms({ server, client }, async ({ nodes, sleep }) => {
        await sleep(1050);
        if (isPaused) await nodes.server.pause().then(() => sleep(500));
        await nodes.server.kill();
        await sleep(1000);
        return nodes.client.printed().split('\n')[0];
      });
    expect([await endOf(false), await endOf(true)]).toEqual(['end', 'ECONNRESET']);
  });

  describe('a power failure closes no connection', () => {
    /**
     * Simulates a power failure of the server while a client is connected to it. Returns what the client printed in the
     * 100 s before the server's restart and in the 100 s after it, separated by `|`. `setup` is additional code for the
     * client, which otherwise only listens.
     */
    const endsOf = (setup: string, seed: number) =>
      withPrograms(
        {
          server,
          client: `const socket = require('net').connect(80, 'server').resume(); ${setup};
            socket.on('error', ({ code }) => console.log(code)).on('end', () => console.log('end'))`,
        },
        async ({ nodes, sleep }) => {
          await sleep(1000);
          await nodes.server.kill();
          await nodes.server.disk?.crash({ pages: 0, names: 1 });
          await sleep(100_000);
          const whileOff = nodes.client.printed();
          await nodes.server.start();
          await sleep(100_000);
          return `${whileOff}|${nodes.client.printed().slice(whileOff.length)}`.replaceAll('\n', '');
        },
        { seed },
      );

    // Each row gives the client's output for two seeds. With the first seed, the server's kernel comes back immediately
    // after the power failure. With the second, it comes back only when the server restarts.
    test.each([
      ['', ['|', '|']],
      ['setTimeout(() => socket.write("a"), 2000)', ['ECONNRESET|', '|ECONNRESET']],
      ['setTimeout(() => socket.end(), 2000)', ['ECONNRESET|', '|ECONNRESET']],
      ['socket.setKeepAlive(true, 5000)', ['ECONNRESET|', 'ETIMEDOUT|']],
      ['socket.setKeepAlive(true, 150_000)', ['|ECONNRESET', '|ECONNRESET']],
    ])('with `%s`, its peer sees %j', async (setup, ends) => {
      expect([await endsOf(setup, 2), await endsOf(setup, 1)]).toEqual(ends);
    });
  });

  test('an attempt to connect to a machine that is off may fail after 3 s', async () => {
    const client = `setTimeout(() => { for (let i = 0; i < 20; i++)
      require('net').connect(80, 'server').on('error', ({ code }) => console.log(code)) }, 2000)`;
    const printed = await withPrograms({ server, client }, async ({ nodes, sleep }) => {
      await nodes.server.kill();
      await nodes.server.disk?.crash({ pages: 0, names: 1 });
      await sleep(200_000);
      return nodes.client.printed();
    });
    expect(printed).toMatch(/^(EHOSTUNREACH\n)+(ETIMEDOUT\n)+$/);
  });

  test('a writer that waits for room gets an error when its peer is killed', async () => {
    const programs = {
      server: `require('net').createServer({ pauseOnConnect: true }, () => {}).listen(80)`,
      client: `require('net').connect(80, 'server').on('error', () => {}).resume()
        .write(Buffer.alloc(5e6), (error) => console.log(error?.code))`,
    };
    const printed = await withPrograms(programs, async ({ nodes, sleep }) => {
      await sleep(5000);
      const before = nodes.client.printed();
      await nodes.server.kill();
      await sleep(5000);
      return [before, nodes.client.printed()];
    });
    expect(printed).toEqual(['', expect.stringMatching(/^(ECONNRESET|EPIPE)\n$/)]);
  });

  test('keep-alive probes break an idle connection after 10 s of a cut, and not before', async () => {
    const idle = `require('net').connect({ port: 80, host: 'server', keepAlive: true, keepAliveInitialDelay: 1000 })
      .on('error', ({ code }) => console.log(code)).resume()`;
    const printed = await withPrograms({ server, client: idle }, async ({ nodes, network, sleep }) => {
      const after = [];
      for (const ms of [8000, 8000, 12_000]) {
        await sleep(30_000);
        await network.setCuts([link]);
        await sleep(ms);
        await network.setCuts([]);
        after.push(nodes.client.printed());
      }
      return after;
    });
    expect(printed).toEqual(['', '', 'ETIMEDOUT\n']);
  });

  test('a skewed clock changes the time of day and the speed of timers', async () => {
    const printed = await withPrograms(
      { n1: 'setInterval(() => console.log(Date.now() % 1e8), 1000)' },
      async ({ nodes: { n1 }, sleep }) => {
        await sleep(1000.5);
        await n1.clock?.set('wall', { jumpMs: 50_000 });
        await n1.clock?.set('monotonic', { rate: 4 });
        await sleep(600);
        return n1.printed();
      },
    );
    expect(printed).toBe('1000\n51250\n51500\n');
  });

  test('a kill keeps what the kernel had, and a power failure only what was synced', async () => {
    const n1 = `const fs = require('fs');
      console.log(fs.readdirSync('.').map((name) => name + '=' + fs.readFileSync(name)).join());
      if (!fs.existsSync('synced')) {
        fs.writeFileSync('synced', 'a', { flush: true });
        fs.writeFileSync('old', 'b', { flag: 'as' });
        fs.writeFileSync('unsynced', 'c');
        fs.fsyncSync(fs.openSync('.'));
        fs.renameSync('old', 'renamed');
      }
      setInterval(() => {}, 1000)`;
    const printed = await withPrograms({ n1 }, async ({ nodes, sleep }) => {
      for (const keep of [undefined, { pages: 0, names: 0 }]) {
        await sleep(1000);
        await nodes.n1.kill();
        if (keep) await nodes.n1.disk?.crash(keep);
        await nodes.n1.start();
      }
      await sleep(1000);
      return nodes.n1.printed();
    });
    expect(printed.split('\n')).toEqual([
      '',
      'renamed=b,synced=a,unsynced=c',
      'old=b,synced=a,unsynced=',
      '',
    ]);
  });

  test('after a power failure the monotonic clock begins again, and the process id may be the same', async () => {
    const n1 = `const start = performance.now();
      setTimeout(() => console.log(process.pid, require('os').uptime(), Math.round(performance.now() - start)), 500);
      setInterval(() => {}, 1e6)`;
    const printed = await withPrograms(
      { n1 },
      async ({ nodes, sleep }) => {
        for (let incarnation = 0; incarnation <= 20; incarnation++) {
          await sleep(100_000);
          await nodes.n1.kill();
          if (incarnation % 2 === 1) await nodes.n1.disk?.crash({ pages: 0, names: 1 });
          await nodes.n1.start();
        }
        return nodes.n1.printed();
      },
      { reuse: new Reuse() },
    );
    const incarnations = printed
      .split('\n', 21)
      .map((line) => line.split(' ').map(Number) as [number, number, number]);
    const changes = incarnations.slice(1).map(([pid, uptime, waited], i) => {
      const [lastPid, lastUptime] = incarnations[i] ?? [];
      const clock = Math.round(uptime - Number(lastUptime)) === 100 ? 'goes on' : uptime < 61 && 'is reset';
      return `${i % 2 === 1 ? 'power' : 'kill'}: ${pid === lastPid ? 'same' : 'new'} pid, clock ${clock}, ${waited} ms`;
    });
    expect([...new Set(changes)].toSorted()).toEqual([
      'kill: new pid, clock goes on, 500 ms',
      'power: new pid, clock is reset, 500 ms',
      'power: same pid, clock is reset, 500 ms',
    ]);
  });

  test.each([
    ['fs.writeSync(fd, bytes)', 10_000, [100, 4096, 8192]],
    ['fs.write(fd, bytes, () => {})', 10_000, [100, 4096, 8192, 10_100]],
    ['fs.writeSync(fd, bytes)', 4096, [100]],
  ])(
    'a kill during %s of %i bytes leaves a file with one of the sizes %j',
    async (write, length, expected) => {
      const n1 = `const fs = require('fs'), fd = fs.openSync('log', 'a'), bytes = Buffer.alloc(${length});
      console.log(fs.fstatSync(fd).size);
      fs.ftruncateSync(fd, 100);
      setTimeout(() => ${write}, 10)`;
      const printed = await withPrograms(
        { n1 },
        async ({ nodes, sleep }) => {
          await nodes.n1.disk?.setFault('write', { delayMs: 1000 });
          for (let incarnation = 0; incarnation < 30; incarnation++) {
            await sleep(500);
            await nodes.n1.kill();
            await nodes.n1.start();
          }
          return nodes.n1.printed();
        },
        { reuse: new Reuse() },
      );
      expect(new Set(printed.trim().split('\n').slice(1).map(Number))).toEqual(new Set(expected));
    },
  );

  test('`power-failure` loses and tears unsynced pages, and reverts only renames that no sync has followed', async () => {
    const n1 = `const fs = require('fs');
      if (fs.existsSync('unsynced')) {
        const { size } = fs.statSync('unsynced');
        console.log(size === 0 ? 'lost' : size < 32 * 4096 ? 'torn' : 'kept', fs.readdirSync('.').join());
      } else {
        fs.writeFileSync('unsynced', Buffer.alloc(32 * 4096, 1));
        fs.writeFileSync('old', 'a', { flush: true });
        fs.renameSync('old', 'new');
        setInterval(() => {}, 1000);
      }`;
    const outcomes = new Set<string>();
    for (let seed = 1; seed <= 30 && outcomes.size < 4; seed++) {
      const script = async (cluster: SimulatedTestCluster<'n1'>): Promise<string> => {
        await cluster.sleep(1000);
        const { what, evidence, heal } = await cluster.inject(powerFailure, seed);
        await heal();
        await cluster.nodes.n1.ended();
        const printed = cluster.nodes.n1.printed().trim();
        expect([evidence.outcome, what.includes('torn')]).toEqual(['confirmed', printed.includes('torn')]);
        return printed;
      };
      outcomes.add(await withPrograms({ n1 }, script, { seed }));
    }
    expect([...outcomes].toSorted()).toEqual([
      'lost new,unsynced',
      'lost old,unsynced',
      'torn new,unsynced',
      'torn old,unsynced',
    ]);
  });

  test('a slow disk blocks a synchronous call, and a full one fails it', async () => {
    const n1 = `const fs = require('fs'), fd = fs.openSync('log', 'a'), start = performance.now();
      fs.fsyncSync(fd);
      console.log(Math.round(performance.now() - start));
      try { fs.writeSync(fd, 'a') } catch (error) { console.log(error.message) }`;
    await withPrograms({ n1 }, async ({ nodes, sleep, syncMs }) => {
      await nodes.n1.disk?.setFault('sync', { delayMs: 500 });
      await sleep(100);
      await nodes.n1.disk?.setFault('allocate', { error: 'ENOSPC' });
      await nodes.n1.ended();
      return [nodes.n1.printed(), `${500 + syncMs}\nENOSPC: no space left on device, write\n`];
    }).then(([printed, expected]) => expect(printed).toBe(expected));
  });

  test('`disk-full` fails a write to a new file, or takes a part of it', async () => {
    const n1 = `const fs = require('fs');
      setInterval(() => {
        try { console.log(fs.writeSync(fs.openSync(String(Date.now()), 'w'), Buffer.alloc(1e5))) } catch (error) { console.log(error.code) }
      }, 1000)`;
    const printed = await withPrograms({ n1 }, async (cluster) => {
      for (let seed = 1; seed <= 10; seed++) {
        const { evidence, heal } = await cluster.inject(diskFull, seed);
        expect(evidence.outcome).toBe('confirmed');
        await cluster.sleep(1010);
        await heal();
      }
      return cluster.nodes.n1.printed();
    });
    expect(printed.split('\n')).toEqual(expect.arrayContaining(['ENOSPC', '4096']));
  });

  test('appendFileSync fails if only a part fits on a full disk', async () => {
    const n1 = `const fs = require('fs');
      fs.writeFileSync('log', 'a');
      setTimeout(() => {
        try { fs.appendFileSync('log', 'b'.repeat(5000)) } catch (error) { console.log(error.code) }
        console.log(fs.statSync('log').size);
      }, 2000);`;
    const printed = await withPrograms({ n1 }, async ({ nodes, sleep }) => {
      await sleep(1000);
      await nodes.n1.disk?.setFault('allocate', { error: 'ENOSPC' });
      await nodes.n1.ended();
      return nodes.n1.printed();
    });
    expect(printed).toBe('ENOSPC\n4096\n');
  });
});
