// Exercises race conditions, in which Linux and Node may behave in any of several ways, and prints the observed
// behaviors. The program uses the current directory. When it is started there for a second time, it runs the cases in
// `afterExit`.
const crypto = require('node:crypto');
const dns = require('node:dns');
const { once } = require('node:events');
const fs = require('node:fs');
const net = require('node:net');
const { setImmediate: immediate, setTimeout: sleep } = require('node:timers/promises');
const zlib = require('node:zlib');

/** Starts all operations at once, and resolves with their names in the order in which their callbacks ran. */
const order = (starts) =>
  new Promise((resolve) => {
    const names = [];
    const all = Object.entries(starts);
    for (const [name, start] of all) start(() => names.push(name) === all.length && resolve(names.join(' ')));
  });

/** Opens a connection and passes both of its ends to `use`. The accepting end starts out paused. */
async function connected(use) {
  const server = net.createServer({ pauseOnConnect: true, noDelay: true });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = net.connect({ port: server.address().port, host: '127.0.0.1', noDelay: true });
  const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
  try {
    return await use(client, accepted);
  } finally {
    for (const socket of [client, accepted]) socket.on('error', () => {}).destroy();
    server.close();
  }
}

const readsOf = (socket) =>
  new Promise((resolve) => {
    const reads = [];
    socket.on('data', (bytes) => reads.push(bytes)).on('end', () => resolve(reads));
    socket.resume();
  });
const endOf = (socket) =>
  new Promise((resolve) =>
    socket
      .on('error', ({ code }) => resolve(code))
      .on('end', () => resolve('end'))
      .resume(),
  );
const write = (socket, bytes) => new Promise((resolve) => socket.write(bytes, resolve));
const hash = (done) => crypto.pbkdf2('a', 'b', 1, 8, 'sha1', done);
const stat = (done) => fs.stat('.', done);

const isFirstStart = !fs.existsSync('file');
const fd = fs.openSync('file', isFirstStart ? 'w+' : 'r+');
function firstByte() {
  const byte = Buffer.alloc(1);
  fs.readSync(fd, byte, 0, 1, 0);
  return String(byte);
}

/**
 * Starts a write, closes its file descriptor with `close`, and opens another file. Returns the name of the file that
 * received the data.
 */
async function fileOfLateWrite(close) {
  const first = fs.openSync('first', 'w');
  const written = new Promise((done) => fs.write(first, 'a', done));
  const closed = close(first);
  const second = fs.openSync('second', 'w');
  const [error] = await Promise.all([written, closed]);
  fs.closeSync(second);
  return error?.code ?? String(['first', 'second'].filter((name) => fs.statSync(name).size > 0));
}

/** The test cases by name. Each consists of a list of all possible results and a function that runs the case. */
const cases = {
  'the reads of two writes': [
    ['ab', 'a,b'],
    () =>
      connected(async (client, server) => {
        const reads = readsOf(server);
        client.write('a');
        client.end('b');
        return String(await reads);
      }),
  ],
  'the reads of writes in two turns': [
    ['ab', 'a,b'],
    () =>
      connected(async (client, server) => {
        const reads = readsOf(server);
        client.write('a');
        await immediate();
        client.end('b');
        return String(await reads);
      }),
  ],
  'the reads of writes that have waited': [
    ['abc'],
    () =>
      connected(async (client, server) => {
        for (const text of 'abc') await write(client, text).then(() => sleep(1));
        client.end();
        // Opening another connection gives the data time to pass through the kernel.
        await connected(() => sleep(10));
        return String(await readsOf(server));
      }),
  ],
  'the first read of a long write': [
    ['64 KiB', 'less'],
    () =>
      connected(async (client, server) => {
        const [bytes, reading] = [crypto.randomBytes(150_000), readsOf(server)];
        client.end(bytes);
        const reads = await reading;
        if (!Buffer.concat(reads).equals(bytes) || reads.some(({ length }) => length > 2 ** 16))
          return 'wrong';
        return reads[0].length === 2 ** 16 ? '64 KiB' : 'less';
      }),
  ],
  'a long write before the socket is destroyed': [
    ['whole', 'cut'],
    () =>
      connected(async (client, server) => {
        const reading = readsOf(server);
        client.write(Buffer.alloc(300_000));
        client.destroy();
        return Buffer.concat(await reading).length === 300_000 ? 'whole' : 'cut';
      }),
  ],
  'a buffer that is changed before its write has completed': [
    ['as it was', 'changed'],
    () =>
      connected(async (client, server) => {
        const [bytes, reading] = [Buffer.alloc(300_000), readsOf(server)];
        client.end(bytes);
        bytes.fill(1);
        return Buffer.concat(await reading).includes(1) ? 'changed' : 'as it was';
      }),
  ],
  'a short write before the socket is destroyed, after many that were read': [
    ['whole'],
    () =>
      connected(async (client, server) => {
        const reading = readsOf(server);
        for (let i = 0; i < 8; i++) await write(client, Buffer.alloc(16_384)).then(() => sleep(10));
        client.write('a');
        client.destroy();
        return Buffer.concat(await reading).includes('a') ? 'whole' : 'cut';
      }),
  ],
  'a peer that closes with unread data': [
    ['ECONNRESET'],
    () =>
      connected(async (client, server) => {
        await write(client, 'a');
        await connected(() => sleep(10));
        server.destroy();
        return endOf(client);
      }),
  ],
  'writes to a peer that has closed': [
    ['EPIPE'],
    () =>
      connected(async (client, server) => {
        client.allowHalfOpen = true;
        server.destroy();
        await endOf(client);
        for (;;) {
          const error = await write(client, 'a');
          if (error) return error.code;
          await sleep(1);
        }
      }),
  ],
  'a write to a peer that has reset the connection': [
    ['ECONNRESET'],
    () =>
      connected(async (client, server) => {
        client.resetAndDestroy();
        await connected(() => sleep(10));
        return (
          await write(
            server.on('error', () => {}),
            'a',
          )
        )?.code;
      }),
  ],
  'data before a reset': [
    ['a'],
    () =>
      connected(async (client, server) => {
        await write(client, 'a');
        await connected(() => client.resetAndDestroy());
        return String(await once(server.resume(), 'data'));
      }),
  ],

  'two writes to one place of a file': [
    ['a b: a', 'a b: b', 'b a: a', 'b a: b'],
    async () =>
      `${await order({ a: (done) => fs.write(fd, 'a', 0, done), b: (done) => fs.write(fd, 'b', 0, done) })}: ${firstByte()}`,
  ],
  'two appends': [
    ['aabb', 'bbaa'],
    async () => {
      fs.writeFileSync('log', '');
      await Promise.all(['aa', 'bb'].map((text) => fs.promises.appendFile('log', text)));
      return fs.readFileSync('log', 'utf8');
    },
  ],
  'a synchronous read after an asynchronous write': [
    ['o', 'n'],
    () =>
      new Promise((resolve) => {
        fs.writeSync(fd, 'o', 0);
        fs.write(fd, 'n', 0, () => resolve(seen));
        const seen = firstByte();
      }),
  ],
  'a buffer that is changed before its write to a file has completed': [
    ['o', 'n'],
    () =>
      new Promise((resolve) => {
        const buffer = Buffer.from('o');
        fs.write(fd, buffer, 0, 1, 0, () => resolve(firstByte()));
        buffer.write('n');
      }),
  ],
  'a write that is pending when its file is closed': [
    ['first', 'second', 'EBADF'],
    () => fileOfLateWrite(fs.closeSync),
  ],
  'two reads into one buffer': [
    ['aa', 'ab', 'bb'],
    async () => {
      const buffer = Buffer.alloc(1);
      fs.writeSync(fd, 'ab', 0);
      const read = (at) => new Promise((done) => fs.read(fd, buffer, 0, 1, at, () => done(String(buffer))));
      return (await Promise.all([read(0), read(1)])).join('');
    },
  ],
  'the times of two writes': [
    ['equal', 'ascending'],
    async () => {
      const touch = () => fs.writeSync(fd, 'a', 0) && fs.fstatSync(fd).mtimeMs;
      const [first, second] = [touch(), await sleep(1).then(touch)];
      return first === second ? 'equal' : first < second ? 'ascending' : 'descending';
    },
  ],
  'the entries of an open folder': [
    ['a,b', 'b,a'],
    async () => {
      for (const name of 'ab') fs.mkdirSync(`folder/${name}`, { recursive: true });
      return String(await Array.fromAsync(fs.opendirSync('folder'), ({ name }) => name));
    },
  ],

  'two hashes': [['a b', 'b a'], () => order({ a: hash, b: hash })],
  'a file and a name': [
    ['stat lookup', 'lookup stat'],
    () => order({ stat, lookup: (done) => dns.lookup('localhost', done) }),
  ],
  'compression and a timer': [
    ['gzip timer', 'timer gzip'],
    () => order({ gzip: (done) => zlib.gzip('a', done), timer: (done) => setTimeout(() => done(), 1) }),
  ],
  'a file and an immediate': [
    ['stat immediate', 'immediate stat'],
    () => immediate().then(() => order({ stat, immediate: setImmediate })),
  ],
  'a timer and an immediate, from an immediate': [
    ['timer immediate', 'immediate timer'],
    () => immediate().then(() => order({ timer: setTimeout, immediate: setImmediate })),
  ],
  'a timer and an immediate, from the callback of a file': [
    ['immediate timer'],
    () => new Promise(stat).then(() => order({ timer: setTimeout, immediate: setImmediate })),
  ],
  'the fine clocks in two callbacks': [
    ['ascending'],
    async () => {
      const read = () => immediate().then(() => [process.hrtime.bigint(), performance.now()]);
      const [first, second] = await Promise.all([read(), read()]);
      return first.every((time, i) => time < second[i]) ? 'ascending' : 'not ascending';
    },
  ],
};

const lastByte = firstByte();
const afterExit = {
  'a write that was pending at the exit': [['x'], () => lastByte],
  'a write before a close in a pool of one thread': [
    ['first'],
    () => fileOfLateWrite((file) => new Promise((done) => fs.close(file, done))),
  ],
  'jobs in a pool of one thread': [['a b c d'], () => order({ a: hash, b: stat, c: hash, d: stat })],
};

async function main() {
  if (!isFirstStart) process.env.UV_THREADPOOL_SIZE = '1';
  const results = {};
  for (const [name, [possible, run]] of Object.entries(isFirstStart ? cases : afterExit)) {
    results[name] = { possible, seen: [] };
    for (let round = 0; round < 25; round++) results[name].seen.push(await run());
  }
  fs.writeSync(1, `${JSON.stringify(results)}\n`);
  fs.write(fd, 'x', 0, () => {});
  process.exit();
}
void main();
