/** Lists all features that the simulation does not support, with the explanation that the user sees for each. */

export interface Reason {
  /** The name of the feature, worded to complete the sentence "n1 uses …". */
  readonly what: string;
  /** The reason why the feature cannot be simulated. */
  readonly why: string;
  /** A single piece of advice that tells the user what to do instead. */
  readonly instead: string;
  /**
   * A pattern for the native functions of this feature. It is matched against names of the form `binding.function`. If
   * the patterns of several features match, the first feature is used.
   */
  readonly functions?: RegExp;
}

const REAL_NODES = 'Test it on real nodes, with --runtime local.';
const NOT_BUILT = 'the simulation does not model it';

export const REASONS = {
  children: {
    what: 'child processes',
    why: 'they would run outside the simulation, in real time',
    instead: REAL_NODES,
    functions: /^(process_wrap|spawn_sync)\.|\.execve$/,
  },
  workerStreams: {
    what: 'the standard streams of a worker thread',
    why: 'a simulated worker writes directly to the streams of its process',
    instead: 'Start the worker without the options `stdin`, `stdout` and `stderr`.',
  },
  ports: {
    what: 'communication between threads other than through ports',
    why: 'it would reach the threads of other nodes',
    instead: 'Pass the ports of a MessageChannel to the threads.',
    functions: /^messaging\./,
  },
  sharedDatabase: {
    what: 'one SQLite database in two threads',
    why: 'each thread has its own copy of SQLite, with its own locks',
    instead: 'Open the database in one thread only.',
  },
  authorities: {
    what: 'tls.setDefaultCACertificates',
    why: 'its effect would outlast the program',
    instead: 'Name the certificate file in the recipe’s `env`, as NODE_EXTRA_CA_CERTS.',
    functions: /^crypto\.(getUserRootCertificates|resetRootCertStore)/,
  },
  streamPipe: {
    what: 'HTTP/2’s respondWithFile or respondWithFD',
    why: 'Node would read the file from the real disk',
    instead: 'Call `stream.respond()`, and pipe `fs.createReadStream(file)` into the stream.',
    functions: /^stream_pipe\./,
  },
  quic: { what: 'QUIC', why: 'its timers run in real time', instead: REAL_NODES, functions: /^quic\./ },
  pipes: {
    what: 'Unix sockets or pipes',
    why: 'a simulated machine has only one process',
    instead: 'Configure a TCP port instead of the path.',
    functions: /^pipe_wrap\./,
  },
  descriptors: {
    what: 'a socket from a file descriptor',
    why: 'no parent process can have opened it',
    instead: 'Configure a port instead of the descriptor.',
  },
  multicast: {
    what: 'multicast over IPv6, or from a specific source',
    why: 'the simulated network has only plain multicast over IPv4',
    instead: 'Configure an IPv4 group, such as 239.0.0.1, without a source.',
  },
  reverseDns: {
    what: 'reverse DNS queries',
    why: 'the simulated DNS has only A records',
    instead: 'Pass the names of the nodes in the recipe, from `members`.',
    functions: /^cares_wrap\./,
  },
  watch: {
    what: 'fs.watch or fs.watchFile',
    why: 'the simulated disk does not report changes',
    instead: 'Turn off file watching in the program’s configuration.',
    functions: /^fs_event_wrap\.|^fs\.StatWatcher/,
  },
  blob: {
    what: 'fs.openAsBlob',
    why: 'Node would read the file from the real disk',
    instead: 'Use `new Blob([await readFile(path)])`.',
    functions: /^blob\./,
  },
  copy: {
    what: 'fs.cp',
    why: 'Node would copy on the real disk',
    instead: 'Use `fs.copyFile` for each file.',
    functions: /^fs\.cp/i,
  },
  outsideDisk: {
    what: 'a file outside its own disk for writing',
    why: 'that would change your machine, and no fault could reach the file',
    instead: 'Give the program a path in `self.data` in the recipe.',
  },
  link: {
    what: 'a link from its disk to a file outside',
    why: 'the simulated disk is separate from the files of your machine',
    instead: 'Give the program the path of the file itself.',
  },
  randomDevice: {
    what: 'the machine’s random device',
    why: 'its bytes do not come from the seed',
    instead: 'Use `crypto.randomBytes`.',
  },
  sqliteBackup: {
    what: 'SQLite’s online backup',
    why: 'the build of SQLite that runs on the simulated disk does not include it',
    instead: 'Copy the database with `VACUUM INTO`.',
    functions: /^sqlite\.backup/,
  },
  sqlite: {
    what: 'an SQLite extension',
    why: 'the build of SQLite that runs on the simulated disk does not include it',
    instead: REAL_NODES,
    functions: /^sqlite\./,
  },
  webStorage: {
    what: 'localStorage or sessionStorage',
    why: 'Node would keep it on the real disk',
    instead: 'Keep the data in node:sqlite.',
    functions: /^webstorage\./,
  },
  addOn: {
    what: 'a native add-on',
    why: 'native code would use the real clock, disk and network',
    instead: REAL_NODES,
  },
  replacement: {
    what: 'a package listed in `replacedPackages`',
    why: 'it cannot be found from the system’s file',
    instead: 'Install it in the project of that file.',
  },
  nativeCode: {
    what: 'native code',
    why: 'it would use the real clock, disk and network',
    instead: REAL_NODES,
    functions: /^(ffi|wasi)\.|\.(dlopen\w*|_linkedBinding)$/,
  },
  locks: { what: 'navigator.locks', why: NOT_BUILT, instead: REAL_NODES, functions: /^locks\./ },
  keys: {
    what: 'keys that OpenSSL generates at random',
    why: 'its random numbers do not come from the seed',
    instead: 'Generate the key beforehand, and pass it in the `files` of the recipe.',
    functions: /^crypto\.(\w+GenJob|\w+PrimeJob|DiffieHellman|ECDH\.)/,
  },
  paddings: {
    what: 'encryption with a public key',
    why: 'OpenSSL generates random padding that does not come from the seed',
    instead: REAL_NODES,
    functions: /^crypto\.(publicEncrypt|RSACipherJob|KEM)/,
  },
  signatures: {
    what: 'randomized OpenSSL signatures, such as ECDSA and RSA-PSS',
    why: 'its random numbers do not come from the seed',
    instead: 'Sign with Ed25519, whose signatures are not random.',
  },
  openSsl: {
    what: 'OpenSSL’s configuration',
    why: 'all simulated programs share one OpenSSL',
    instead: REAL_NODES,
    functions:
      /^crypto\.(setEngine|\w+FipsCrypto|secureHeapUsed|SecureContext\.\w+Engine)|TLSWrap\.enableTrace|OpenSSLErrorForTesting$/,
  },
  privileges: {
    what: 'privilege changes',
    why: 'a simulated machine has one user',
    instead: 'Configure the program to keep its user and its priority.',
    functions: /^credentials\.|^process\.(set\w*id|\w+groups)$|^os\.setPriority/,
  },
  terminal: {
    what: 'the terminal',
    why: 'a simulated program has none',
    instead: 'Start the program without its interactive mode.',
    functions: /^(tty_wrap|signal_wrap|watchdog)\.|[wW]atchdog/,
  },
  flags: {
    what: 'V8 flags',
    why: 'all simulated programs share them',
    instead: REAL_NODES,
    functions: /^v8\.setFlagsFromString/,
  },
  diagnostics: {
    what: 'V8 diagnostics',
    why: 'they differ between runs',
    instead: 'Turn off profiling and tracing in the program’s configuration.',
    functions:
      /^(heap_utils|internal_only_v8|inspector|mksnapshot|profiler|report|trace_events|v8|worker)\.|measureMemory|\._debug/,
  },
  histograms: {
    what: 'real-time histograms',
    why: 'they differ between runs',
    instead: 'Record differences of `performance.now()` in the histogram.',
    functions: /^performance\./,
  },
  sea: {
    what: 'the assets of a single executable application',
    why: 'a simulated program is started by `node`',
    instead: 'In the recipe, start the program’s main file with `node`.',
    functions: /^sea\./,
  },
  private: {
    what: 'an internal function of Node',
    why: 'it would reach the real machine',
    instead: REAL_NODES,
    functions: /^(process_methods|timers|fs_dir)\.|^fs\.FileHandle/,
  },
  unreviewed: {
    what: `a function of Node ${process.version} that has not been reviewed`,
    why: 'it might reach the real machine',
    instead: 'Run Labrys with Node 26.15.',
  },
  version: {
    what: `Node ${process.version}`,
    why: 'its bindings cannot be replaced',
    instead: 'Run Labrys with Node 26.15.',
  },
  nodeAccess: {
    what: 'a method that only real nodes have',
    why: 'the system’s file runs on a separate simulated machine',
    instead: 'Query the node over the network, as a client does.',
  },
} as const satisfies Record<string, Reason>;

export type Topic = keyof typeof REASONS;

/** Returns the key of the entry in `REASONS` that explains why the given native function is not supported. */
export const topicOf = (path: string): Topic =>
  (Object.entries<Reason>(REASONS).find(([, { functions }]) => functions?.test(path))?.[0] as
    | Topic
    | undefined) ?? 'unreviewed';
