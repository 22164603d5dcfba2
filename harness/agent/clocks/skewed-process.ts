import { setTimeout as sleep } from 'node:timers/promises';
import type { ClockName } from '../../runtime.ts';
import type { Architecture, Detour } from './vdso/architecture.ts';
import { type ProcessMemory, CannotSkew } from './memory.ts';
import { encode, layout, type Segment } from './segments.ts';
import { parseVdso, type Span, type Vdso, withoutSectionHeaders } from './vdso/vdso.ts';

const MAGIC_LENGTH = 8;
/**
 * How many bytes to save from the start of a time function before patching it, so that the function can be restored
 * later. At most three functions are patched.
 */
const SAVED = 16;
/** How long to wait for a program to finish loading, which can be slow on an overloaded machine. */
const LOADING = { tries: 100, ms: 5 };

/**
 * A process whose clocks are skewed by hooking the time functions in its vDSO. Each hooked function jumps to the stub,
 * a small piece of injected code that adds the skew.
 *
 *     vDSO           clock_gettime ─┐ gettimeofday ─┐ time ─┐    each starts with a jump while `hooked` is true
 *     unused space   stub ◄─────────┴───────────────┴───────┘    never removed, since a thread may be executing it
 *                    saved code, configuration                   changing a clock takes two small writes
 *
 * All the information needed to remove the hooks is stored in the process itself, so a later harness process can remove
 * them.
 */
export class SkewedProcess {
  readonly #memory: ProcessMemory;
  readonly #base: number;
  /** A copy of the process's vDSO as it was before any modification. */
  readonly #image: Buffer;
  readonly #vdso: Vdso;
  readonly #stubArea: Span;
  /** How many times each clock's skew has been written to the process. */
  readonly #segmentCounts: Record<ClockName, number> = { wall: 0, monotonic: 0 };
  #stubWritten = false;
  #hooked = false;

  private constructor(memory: ProcessMemory, base: number, image: Buffer, vdso: Vdso) {
    this.#memory = memory;
    this.#base = base;
    this.#image = Buffer.from(image);
    this.#vdso = vdso;
    const existingStub = [vdso.spare, vdso.spareWithHeaders].find(({ at }) =>
      hasBytesAt(image, at, vdso.architecture.stub.subarray(0, MAGIC_LENGTH)),
    );
    this.#stubArea = existingStub ?? findStubArea(vdso, image);
    if (existingStub === undefined) return;
    const { saved } = vdso.architecture.offsets;
    this.#hooks.forEach(({ from }, i) => {
      const at = this.#stubArea.at + saved + i * SAVED;
      image.copy(this.#image, from, at, at + SAVED);
    });
    this.#stubWritten = true;
    this.#hooked = this.#detours().every(({ at, bytes }) => hasBytesAt(image, at, bytes));
    for (const clock of ['wall', 'monotonic'] as const)
      this.#segmentCounts[clock] = image.readUInt32LE(this.#clockOffset(clock));
  }

  /**
   * Prepares a process for clock skew. Throws {@link CannotSkew} if the process has no usable vDSO, or if the vDSO has
   * no room for the code that must be injected.
   */
  static async open(memory: ProcessMemory): Promise<SkewedProcess> {
    let mapped = await memory.vdso();
    // A program that is still being loaded does not have a vDSO yet, so wait for it.
    for (let tries = 0; mapped === undefined && tries < LOADING.tries; tries++) {
      await sleep(LOADING.ms);
      mapped = await memory.vdso();
    }
    if (mapped === undefined)
      throw new CannotSkew(
        'it has no vDSO: the kernel was started without one, or it is not a 64-bit program',
      );
    const image = await memory.read(mapped.at, mapped.length);
    const process = new SkewedProcess(memory, mapped.at, image, parseVdso(image));
    await memory.restoreAtExit?.(
      process.#originalCode().map(({ at, bytes }) => ({ at: mapped.at + at, bytes })),
    );
    return process;
  }

  /**
   * Whether the process's time functions have been patched to jump to the injected code that skews the time. A forked
   * process inherits the patches, but execve removes them.
   */
  get hooked(): boolean {
    return this.#hooked;
  }

  /**
   * Patches the process's time functions so that they jump to the stub, the injected code that skews the time. A newly
   * injected stub reports the correct time until `setSegment` is called.
   */
  async hook(): Promise<void> {
    if (this.#hooked) return;
    await this.#patchCode([...(this.#stubWritten ? [] : this.#stubCode()), ...this.#detours()]);
    this.#stubWritten = this.#hooked = true;
  }

  /**
   * Sets the skew of a clock. The new skew parameters are written to a ring buffer first, and take effect only when the
   * buffer's counter is incremented, so the process never sees partially written parameters.
   */
  async setSegment(clock: ClockName, segment: Segment): Promise<void> {
    const line = this.#base + this.#clockOffset(clock);
    const count = (this.#segmentCounts[clock] + 1) % 2 ** 32;
    const slot = count % layout.segments;
    await this.#memory.write(line + layout.ring + slot * layout.segment, encode(segment));
    const number = Buffer.alloc(4);
    number.writeUInt32LE(count);
    await this.#memory.write(line, number);
    this.#segmentCounts[clock] = count;
  }

  /** Stops all threads of the process, and returns a function that resumes them. */
  halt(): Promise<() => Promise<void>> {
    return this.#memory.halt([]);
  }

  /**
   * Restores the process's original time functions. The injected code remains in memory, because a thread may still be
   * executing it.
   */
  async unhook(): Promise<void> {
    if (!this.#hooked) return;
    await this.#patchCode(this.#originalCode());
    this.#hooked = false;
  }

  /** Throws if the process's memory is no longer accessible, because it has exited or executed another program. */
  async check(): Promise<void> {
    await this.#memory.read(this.#base + this.#stubArea.at, MAGIC_LENGTH);
  }

  close(): void {
    this.#memory.close();
  }

  get #architecture(): Architecture {
    return this.#vdso.architecture;
  }

  /**
   * The time functions to hook in this vDSO, omitting any that the vDSO does not provide. In each entry, `from` is the
   * offset of the function, and `to` is the offset of its replacement in the injected code.
   */
  get #hooks(): readonly { readonly from: number; readonly to: number }[] {
    return this.#architecture.hooks.flatMap(({ name, to }) => {
      const span = this.#vdso.functions.get(name);
      return span === undefined ? [] : [{ from: span.at, to: this.#stubArea.at + to }];
    });
  }

  #detours(): readonly Detour[] {
    return this.#hooks.map(({ from, to }) => this.#architecture.detour(this.#image, from, to));
  }

  #originalCode(): readonly Pick<Detour, 'at' | 'bytes'>[] {
    return this.#detours().map(({ at, bytes }) => ({
      at,
      bytes: this.#image.subarray(at, at + bytes.length),
    }));
  }

  /**
   * Makes changes to the vDSO while the process is halted. A thread could otherwise execute half-written code, or fork a
   * child that keeps only some of the changes.
   */
  async #patchCode(changes: readonly Pick<Detour, 'at' | 'bytes'>[]): Promise<void> {
    const resume = await this.#memory.halt(
      changes.map(({ at, bytes }) => ({ at: this.#base + at, length: bytes.length })),
    );
    try {
      for (const { at, bytes } of changes) await this.#memory.write(this.#base + at, bytes);
    } finally {
      await resume();
    }
  }

  /** Returns the changes that put the stub, which is the code that skews the time, into the unused space of the vDSO. */
  #stubCode(): readonly Pick<Detour, 'at' | 'bytes'>[] {
    const { stub, offsets } = this.#architecture;
    const bytes = Buffer.alloc(offsets.configuration + layout.length);
    stub.copy(bytes);
    const [clockGettime] = this.#detours();
    clockGettime
      ?.trampoline(this.#stubArea.at + offsets.realClockGettime)
      ?.copy(bytes, offsets.realClockGettime);
    this.#hooks.forEach(({ from }, i) => {
      this.#image.copy(bytes, offsets.saved + i * SAVED, from, from + SAVED);
    });
    const coversHeaders = this.#stubArea.at < this.#vdso.spare.at;
    const header = coversHeaders ? [{ at: 0, bytes: withoutSectionHeaders(this.#image) }] : [];
    return [...header, { at: this.#stubArea.at, bytes }];
  }

  /** Returns the offset of a clock's configuration from the start of the vDSO mapping. */
  #clockOffset(clock: ClockName): number {
    return this.#stubArea.at + this.#architecture.offsets.configuration + layout[clock];
  }
}

/**
 * Returns the area at the end of the vDSO in which the clock-skewing code will be placed. If the unused space there is
 * too small, the area also covers the ELF section headers.
 */
function findStubArea({ architecture, spare, spareWithHeaders, functions }: Vdso, image: Buffer): Span {
  const [first] = architecture.hooks;
  if (first === undefined || !functions.has(first.name))
    throw new CannotSkew('its vDSO has no clock_gettime');
  const needed = architecture.offsets.configuration + layout.length;
  if (spare.length >= needed) {
    if (image.subarray(spare.at).some((byte) => byte !== 0))
      throw new CannotSkew('the end of its vDSO is in use, because another program has modified it');
    return spare;
  }
  if (spareWithHeaders.length >= needed) return spareWithHeaders;
  throw new CannotSkew(`its vDSO has only ${spareWithHeaders.length} free bytes, but ${needed} are needed`);
}

function hasBytesAt(image: Buffer, at: number, bytes: Buffer): boolean {
  return image.subarray(at, at + bytes.length).equals(bytes);
}
