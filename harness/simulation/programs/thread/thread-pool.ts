/**
 * Simulates libuv's thread pool for cryptography and compression. The work is done immediately, but the result is
 * delivered only when a pool thread would have finished it.
 */
import type { Replacements } from './bindings.ts';
import type { Internal } from './internals.ts';
import { afterJob, refuse } from './kernel.ts';
import { fillRandomly } from './random.ts';

/** The cryptographic jobs that are deterministic, meaning that their results depend only on their arguments. */
const JOBS =
  `AESCipher ChaCha20Poly1305Cipher DHBits ECDHBits DHKeyExport ECKeyExport RSAKeyExport Hash Hmac Kmac CShake TurboShake
  KangarooTwelve HKDF PBKDF2 Scrypt Argon2 KEMDecapsulate`.split(/\s+/);
const COMPRESSORS = ['Zlib', 'BrotliEncoder', 'BrotliDecoder', 'ZstdCompress', 'ZstdDecompress'];

type JobResult = readonly [error: unknown, result: unknown];

/**
 * Compares two signatures of the same data, and aborts the run if they differ. A difference shows that the signature
 * depends on OpenSSL's random numbers.
 */
function sameSignature<T>(first: T, second: T): T {
  if (
    typeof first === 'object' &&
    !Buffer.from(first as ArrayBuffer).equals(Buffer.from(second as ArrayBuffer))
  )
    refuse('signatures');
  return first;
}

function replaceCrypto(native: Internal): Record<string, unknown> {
  const { kCryptoJobSync, kCryptoJobWebCrypto, Sign } = native;
  /**
   * Creates a replacement for one of Node's native job classes. `prepare` validates the arguments and returns a
   * function that does the work.
   */
  const jobClass = (prepare: (...args: Internal[]) => () => JobResult) =>
    class {
      ondone: ((...result: JobResult) => void) | undefined;
      readonly #mode: number;
      readonly #work: () => JobResult;

      constructor(mode: number, ...args: unknown[]) {
        this.#mode = mode;
        this.#work = prepare(...args);
      }

      run(): unknown {
        const [error, result] = this.#work();
        if (this.#mode === kCryptoJobSync) return [error, result];
        if (this.#mode !== kCryptoJobWebCrypto) return afterJob(() => this.ondone?.(error, result));
        const failure = (): Error =>
          Object.assign(new DOMException('The operation failed', 'OperationError'), { cause: error });
        return new Promise((resolve, reject) =>
          afterJob(() => (error ? reject(failure()) : resolve(result))),
        );
      }
    };
  const nativeWork = (name: string, args: readonly unknown[]): (() => JobResult) => {
    const job = new native[name](kCryptoJobSync, ...args);
    return () => job.run() as JobResult;
  };
  const { init, update, sign } = Sign.prototype;
  const twins = new WeakMap<object, object>();
  return {
    ...Object.fromEntries(
      JOBS.map((name) => [`${name}Job`, jobClass((...args) => nativeWork(`${name}Job`, args))]),
    ),
    // Node calls this when `tls` is loaded, which `fetch` does even for plain HTTP.
    startLoadingCertificatesOffThread: () => {},
    RandomBytesJob: jobClass((buffer, offset: number, size: number) => () => {
      randomFillSync(buffer, offset, size);
      return [undefined, undefined];
    }),
    randomFillSync,
    SignJob: jobClass((...args) => {
      const [first, second] = [nativeWork('SignJob', args), nativeWork('SignJob', args)];
      return () => {
        const [error, result] = first();
        return [error, error ? undefined : sameSignature(result, second()[1])];
      };
    }),
    'Sign.init'(this: object, ...args: unknown[]) {
      twins.set(this, new Sign() as object);
      for (const signer of [this, twins.get(this)]) init.apply(signer, args);
    },
    'Sign.update'(this: object, ...args: unknown[]) {
      for (const signer of [this, twins.get(this)]) update.apply(signer, args);
    },
    'Sign.sign'(this: object, ...args: unknown[]) {
      return sameSignature<unknown>(sign.apply(this, args), sign.apply(twins.get(this), args));
    },
  };
}

function randomFillSync(buffer: Internal, offset: number, size: number): void {
  fillRandomly(new Uint8Array(buffer.buffer ?? buffer, (buffer.byteOffset ?? 0) + offset, size));
}

function replaceCompressor(name: string, { init, writeSync }: Internal): [string, unknown][] {
  const callbacks = new WeakMap<object, Internal>();
  function initialize(this: object, ...args: unknown[]): unknown {
    callbacks.set(
      this,
      args.find((arg) => typeof arg === 'function'),
    );
    return init.apply(this, args);
  }
  function write(this: object, ...args: unknown[]): void {
    writeSync.apply(this, args);
    afterJob(() => callbacks.get(this).call(this));
  }
  return [
    [`${name}.init`, initialize],
    [`${name}.write`, write],
  ];
}

export const threadPool: Replacements = {
  crypto: replaceCrypto,
  zlib: (native) =>
    Object.fromEntries(
      COMPRESSORS.flatMap((name) => (native[name] ? replaceCompressor(name, native[name].prototype) : [])),
    ),
};
