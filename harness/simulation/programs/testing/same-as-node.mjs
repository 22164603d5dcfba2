// Exercises much of Node's standard library in the current directory. The output must be the same in the simulation as
// on real Node.
import { AsyncLocalStorage } from 'node:async_hooks';
import crypto from 'node:crypto';
import dns from 'node:dns/promises';
import { once } from 'node:events';
import fs from 'node:fs';
import fsp from 'node:fs/promises';
import http from 'node:http';
import net from 'node:net';
import readline from 'node:readline';
import { buffer, text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { isMainThread } from 'node:worker_threads';
import zlib from 'node:zlib';

const hex = (bytes) => Buffer.from(bytes).toString('hex');
const hashOf = (bytes) => crypto.hash('sha1', bytes);
const outcome = (promise) =>
  promise.then(
    (value) => value,
    ({ code, syscall, name }) => `${code ?? name} ${syscall}`,
  );
const attempt = (work) => outcome(Promise.resolve().then(work));

async function listening(server, use) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    return await use(server.address().port);
  } finally {
    server.close();
  }
}

const cases = {
  process: () => [isMainThread, process.argv.length, process.execArgv, process.stdout.fd],
  'the stack of an error of a file': () =>
    [fs.openSync, (path) => fs.readFileSync(path, 'utf8')].map((call) => {
      try {
        return call('missing');
      } catch ({ stack }) {
        const lines = stack.split('\n');
        return [lines[0], lines.find((line) => line.includes('file:'))];
      }
    }),
  async 'order of callbacks'() {
    const order = [];
    await new Promise((done) =>
      fs.stat('.', () => {
        setTimeout(() => done(order.push('timeout')), 0);
        setImmediate(() => order.push('immediate'));
        queueMicrotask(() => order.push('microtask'));
        process.nextTick(() => order.push('tick'));
      }),
    );
    return order;
  },
  async 'errors in callbacks'() {
    const seen = [];
    const note = (error, origin) => seen.push(`${error.message} ${origin}`);
    process.on('uncaughtException', note);
    for (const schedule of [process.nextTick, queueMicrotask, setImmediate, setTimeout])
      for (const i of [1, 2])
        schedule(() => {
          throw new Error(`${schedule.name} ${i}`);
        });
    void Promise.reject(new Error('rejected'));
    while (seen.length < 9) await sleep(1);
    process.off('uncaughtException', note);
    return seen.toSorted();
  },
  'async context'() {
    const storage = new AsyncLocalStorage();
    const waits = [
      (f) => setTimeout(() => f(), 1),
      (f) => fs.stat('.', f),
      (f) => zlib.gzip('a', f),
      (f) => crypto.randomBytes(1, f),
    ];
    return Promise.all(
      waits.map((wait, i) => new Promise((done) => storage.run(i, wait, () => done(storage.getStore())))),
    );
  },
  'waiting without the event loop'() {
    const start = Date.now();
    while (Date.now() < start + 3);
    return [Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6), Date.now() - start >= 8];
  },

  async files() {
    fs.mkdirSync('a/b', { recursive: true });
    fs.writeFileSync('a/b/one', 'héllo');
    await fsp.appendFile('a/b/one', Buffer.from(' world'));
    await promisify(fs.writeFile)('a/two', Buffer.alloc(200_000, 7));
    await fsp.copyFile('a/b/one', 'a/copy');
    fs.symlinkSync('b/one', 'a/link');
    await fsp.utimes('a/copy', 5, 6);
    fs.chmodSync('a/copy', 0o600);
    const { mtimeMs, mode, size } = fs.statSync('a/copy');
    return [
      [
        fs.readFileSync('a/link', 'utf8'),
        hashOf(await fsp.readFile('a/two')),
        hashOf(await promisify(fs.readFile)('a/two')),
      ],
      [
        mtimeMs,
        mode,
        size,
        (await fsp.stat('a/two', { bigint: true })).size,
        fs.lstatSync('a/link').isSymbolicLink(),
      ],
      [
        fs.readlinkSync('a/link'),
        fs.realpathSync('a/link').endsWith('/a/b/one'),
        fs.existsSync('a/none'),
        fs.statSync('none', { throwIfNoEntry: false }),
      ],
      fs.readdirSync('a', { recursive: true }).toSorted(),
      (await fsp.readdir('a', { withFileTypes: true, recursive: true }))
        .map((entry) => entry.parentPath + entry.name + entry.isFile())
        .toSorted(),
      (await Array.fromAsync(await fsp.opendir('a'))).map(({ name }) => name).toSorted(),
      [(await fsp.mkdtemp('a/t-')).length, fs.statfsSync('.').bsize > 0, fs.statfsSync('.').blocks > 5000],
      [await fsp.rm('a/b', { recursive: true }), fs.rmSync('a', { recursive: true }), fs.existsSync('a')],
    ];
  },
  async 'temporary files'() {
    // The first releases of Node 26 do not have these functions.
    if (fs.mkstemp === undefined) return [];
    const first = fs.mkstempSync('t-');
    const second = await new Promise((resolve) => fs.mkstemp('t-', (_, file) => resolve(file)));
    const third = await fsp.mkstemp('t-');
    for (const { fd } of [first, second]) {
      fs.writeSync(fd, 'text');
      fs.closeSync(fd);
    }
    await third.handle.writeFile('text');
    await third.handle.close();
    return [first, second, third].map(({ path }) => [
      path.length,
      fs.statSync(path).mode,
      fs.readFileSync(path, 'utf8'),
      fs.rmSync(path),
    ]);
  },
  async 'file handles and streams'() {
    const file = await fsp.open('handle', 'w+');
    await file.write('abcdef');
    await file.writev([Buffer.from('1'), Buffer.from('23')], 2);
    await file.datasync();
    await file.truncate(8);
    const parts = [Buffer.alloc(3), Buffer.alloc(9)];
    const { bytesRead } = await file.readv(parts, 0);
    await file.close();
    await pipeline(['one\n', 'two\n'], zlib.createGzip(), fs.createWriteStream('lines', { flush: true }));
    const lines = readline.createInterface({ input: fs.createReadStream('lines').pipe(zlib.createGunzip()) });
    const all = await Array.fromAsync(lines);
    fs.writeSync(1, 'to descriptor 1\n');
    fs.writeFileSync('module.cjs', 'module.exports = 5');
    return [bytesRead, parts.map(hex), all, (await import(`${process.cwd()}/module.cjs`)).default];
  },
  async 'errors of files'() {
    const message = await fsp.rename('none', 'other').catch((error) => error.message);
    const calls = [
      () => fs.readFileSync('none', 'utf8'),
      () => fsp.readFile('none'),
      () => fsp.open('handle', 'wx'),
      () => fsp.mkdir('handle'),
      () => fsp.readdir('handle'),
      () => fs.writeFileSync('none/file', ''),
      () => fs.closeSync(999),
      () => fs.writeSync(fs.openSync('handle', 'r'), 'a'),
      () => fs.accessSync(''),
      () => fs.mkdirSync('/'),
    ];
    return [message, await Promise.all(calls.map(attempt))];
  },
  async 'flags of open'() {
    const { O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_TRUNC } = fs.constants;
    fs.mkdirSync('opened');
    fs.writeFileSync('opened/file', '');
    fs.symlinkSync('file', 'opened/link');
    const calls = ['opened', 'opened/file', 'opened/link'].flatMap((path) =>
      [O_DIRECTORY, O_NOFOLLOW, O_EXCL, O_CREAT, O_CREAT | O_EXCL, O_TRUNC].map(
        (flags) => () => fs.closeSync(fs.openSync(path, flags)),
      ),
    );
    return await Promise.all(calls.map(attempt));
  },
  async 'a shared port'() {
    const servers = [true, true, false].map((reusePort) => [net.createServer(), reusePort]);
    const results = [];
    let port = 0;
    for (const [server, reusePort] of servers) {
      server.listen({ port, host: '127.0.0.1', reusePort });
      results.push(
        await once(server, 'listening').then(
          () => 'listens',
          ({ code }) => code,
        ),
      );
      port ||= server.address().port;
    }
    for (const [server] of servers) server.close();
    return results;
  },

  http: () =>
    listening(
      http.createServer(async (request, response) =>
        response.end(`${request.method} ${hashOf(await buffer(request))}`),
      ),
      async (port) => {
        const reply = await fetch(`http://localhost:${port}`, {
          method: 'PUT',
          body: Buffer.alloc(300_000, 1),
        });
        const [second] = await once(http.get({ port, host: '127.0.0.1' }), 'response');
        return [
          await reply.text(),
          Math.abs(Date.parse(reply.headers.get('date')) - Date.now()) < 60_000,
          await text(second),
        ];
      },
    ),
  'a request that is aborted': () =>
    listening(
      http.createServer(() => {}),
      (port) =>
        fetch(`http://127.0.0.1:${port}`, { signal: AbortSignal.timeout(20) }).catch(({ name }) => name),
    ),
  'a request whose headers never end': () =>
    listening(
      http.createServer({ headersTimeout: 20, requestTimeout: 40, connectionsCheckingInterval: 10 }),
      async (port) => {
        const socket = net.connect(port, '127.0.0.1');
        socket.write('GET / HTTP/1.1\r\n');
        return new Promise((done) =>
          socket
            .on('error', () => {})
            .on('close', () => done('closed'))
            .resume(),
        );
      },
    ),
  'a reader that is slow': () =>
    listening(
      net.createServer({ allowHalfOpen: true }, async (socket) => {
        await sleep(20);
        const chunks = [];
        socket
          .on('data', (chunk) => chunks.push(chunk))
          .on('end', () => socket.end(hashOf(Buffer.concat(chunks))));
      }),
      async (port) => {
        const socket = net.connect(port, '127.0.0.1');
        await once(socket, 'connect');
        const isAccepted = socket.write(Buffer.alloc(20e6, 3));
        await once(socket, 'drain');
        return [isAccepted, await text(socket.end('end'))];
      },
    ),
  'a buffer of the reader': () =>
    listening(
      net.createServer((socket) => socket.end('abcde')),
      async (port) => {
        const parts = [];
        const onread = {
          buffer: Buffer.alloc(2),
          callback: (length, bytes) => void parts.push(bytes.toString('utf8', 0, length)),
        };
        await once(net.connect({ port, host: '127.0.0.1', onread }), 'close');
        return parts;
      },
    ),
  async 'errors of sockets'() {
    let closed;
    const errors = await listening(
      net.createServer((socket) => socket.once('data', () => socket.resetAndDestroy())),
      async (port) => {
        closed = port;
        const socket = net.connect(port, '127.0.0.1');
        socket.write('a');
        return [
          await outcome(text(socket)),
          await outcome(once(net.createServer().listen(port, '127.0.0.1'), 'listening')),
        ];
      },
    );
    return [
      errors,
      await outcome(once(net.connect(closed, '127.0.0.1'), 'connect')),
      await dns.lookup('localhost', 4),
    ];
  },

  async cryptography() {
    const key = await crypto.subtle.importKey('raw', Buffer.alloc(16), 'AES-GCM', false, [
      'encrypt',
      'decrypt',
    ]);
    const how = { name: 'AES-GCM', iv: Buffer.alloc(12) };
    const der = Buffer.concat([Buffer.from('302e020100300506032b657004220420', 'hex'), Buffer.alloc(32, 1)]);
    const signer = crypto.createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
    const signature = crypto.sign(null, Buffer.from('a'), signer);
    return [
      hex(await promisify(crypto.scrypt)('a', 'b', 8, { N: 16 })),
      hex(crypto.pbkdf2Sync('a', 'b', 2, 8, 'sha1')),
      hex(await crypto.subtle.digest('SHA-1', Buffer.from('a'))),
      hex(await crypto.subtle.encrypt(how, key, Buffer.from('a'))),
      await crypto.subtle.decrypt(how, key, Buffer.alloc(20)).catch(({ name }) => name),
      [hex(signature), crypto.verify(null, Buffer.from('a'), signer, signature)],
    ];
  },
  compression: async () => [
    String(zlib.brotliDecompressSync(await promisify(zlib.brotliCompress)('abc'))),
    await outcome(promisify(zlib.gunzip)(Buffer.from('not compressed'))),
    await new Response(
      new Blob(['a', 'b'])
        .stream()
        .pipeThrough(new CompressionStream('gzip'))
        .pipeThrough(new DecompressionStream('gzip')),
    ).text(),
  ],
  webassembly: async () =>
    Object.keys(await WebAssembly.instantiate(Uint8Array.of(0, 97, 115, 109, 1, 0, 0, 0))).toSorted(),
  'whether its parent runs': () => process.kill(process.ppid, 0),
  async 'a signal to itself'() {
    const timer = setInterval(() => {}, 1000);
    process.nextTick(() => process.kill(process.pid, 'SIGUSR2'));
    return once(process, 'SIGUSR2')
      .then(([name]) => name)
      .finally(() => clearInterval(timer));
  },
};

for (const [name, run] of Object.entries(cases))
  console.log(
    name,
    JSON.stringify(await run(), (_, value) => (typeof value === 'bigint' ? `${value}n` : value)),
  );
setInterval(() => {}, 1000).unref();
process.once('beforeExit', () => setImmediate(() => console.log('before the exit')));
process.on('exit', (code) => console.log('exit', code));
