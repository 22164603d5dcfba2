import { execFileSync, spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { commandPath } from '../../../../support/command-path.ts';
import { encode, layout, type Segment, clockAt } from '../../segments.ts';
import { build, compilerOf, type Target } from './build.ts';
import { built } from './bytes.ts';
import { testFolder } from '../../../../support/testing/test-folder.ts';

/** The commands that compile and run a program for each architecture. */
const machines = {
  x64: { compiler: ['gcc'], emulator: [] },
  arm64: { compiler: ['aarch64-linux-gnu-gcc', '-static'], emulator: ['qemu-aarch64'] },
} as const;

const folder = testFolder('stub-test');

for (const target of ['x64', 'arm64'] as const) {
  const missing = missingTool(target);
  const unless = missing === undefined ? '' : ` (skipped: ${missing} is not installed)`;
  const native = process.arch === target || target === 'arm64';

  describe.skipIf(missing !== undefined || !native)(`the stub for ${target}${unless}`, () => {
    test('shows the time that the segments define, on every clock', async () => {
      const drive = buildDriver(target);
      await fc.assert(
        fc.property(fc.array(request, { minLength: 200, maxLength: 800 }), (requests) => {
          expect(drive(requests)).toEqual(requests.map(expected));
        }),
        { numRuns: 5, plugins: [fc.interruptAfterTimeLimit(20_000)] },
      );
    });
  });

  const otherCompiler = missing === undefined && compilerOf(target) !== built[target].compiler;
  describe.skipIf(missing !== undefined || otherCompiler)(
    `the bytes for ${target}${otherCompiler ? ` (skipped: built by ${built[target].compiler.replaceAll(/[()]/g, '')})` : unless}`,
    () => {
      test('match the compiled source', () => {
        const { code, at } = build(target);
        expect(at).toEqual(built[target].at);
        expect(code.toString('base64')).toBe(built[target].code.join(''));
      });
    },
  );
}

const second = 1_000_000_000n;
const time = fc.bigInt({ min: 0n, max: 4n * 10n ** 18n });
const segment: fc.Arbitrary<Segment> = fc.record({
  start: time,
  offset: fc.bigInt({ min: -3600n * second, max: 3600n * second }),
  rate: fc.oneof(fc.constant(0n), fc.bigInt({ min: -(2n ** 31n), max: 2n ** 32n })),
  strobePeriod: fc.oneof(fc.constant(0n), fc.bigInt({ min: 1n, max: 10n * second })),
  strobeOffset: fc.bigInt({ min: -10n * second, max: 10n * second }),
});
const skewedClock = fc.record({
  count: fc.nat(),
  ring: fc.array(segment, { minLength: 4, maxLength: 4 }),
});
type SkewedClock = { readonly count: number; readonly ring: readonly Segment[] };

/**
 * Generates requests for the time. Most of the generated times are close to a change of the clock's skew, where bugs
 * are most likely.
 */
const request = fc
  .record({
    clock: fc.constantFrom(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11),
    wall: skewedClock,
    monotonic: skewedClock,
    segment: fc.nat({ max: 7 }),
    distance: fc.bigInt({ min: -100n, max: 100n }),
    anyTime: time,
    useAnyTime: fc.boolean(),
  })
  .map(({ clock, wall, monotonic, segment, distance, anyTime, useAnyTime }) => {
    const near = [...wall.ring, ...monotonic.ring][segment] as Segment;
    const t = useAnyTime ? anyTime : near.start + distance;
    return { clock, wall, monotonic, t: t < 0n ? 0n : t };
  });
type Request = { clock: number; wall: SkewedClock; monotonic: SkewedClock; t: bigint };

const walls = new Set([0, 5, 8, 11]);
const monotonics = new Set([1, 4, 6, 7, 9]);

function expected({ clock, wall, monotonic, t }: Request): string {
  const clockState = walls.has(clock) ? wall : monotonics.has(clock) ? monotonic : undefined;
  const now = clockState === undefined ? t : clockAt(currentSegment(clockState, t), t);
  const day = clockAt(currentSegment(wall, t), t);
  return [now / second, now % second, day / second, (day % second) / 1000n, day / second].join(' ');
}

/**
 * Returns the clock segment, that is, the skew settings, that applies at time `t`. This is the newest of the last three
 * segments that has already begun. We ignore the ring buffer's fourth slot, because a writer may be overwriting it.
 */
function currentSegment({ count, ring }: SkewedClock, t: bigint): Segment {
  const newestFirst = [0, 1, 2].map((back) => ring[(count - back + 4) % 4] as Segment);
  return newestFirst.find(({ start }) => start <= t) ?? (newestFirst[2] as Segment);
}

function buildDriver(target: Target): (requests: readonly Request[]) => string[] {
  const { code, at } = built[target];
  const stub = join(folder, `${target}.bin`);
  writeFileSync(stub, Buffer.from(code.join(''), 'base64'));
  const program = join(folder, `driver-${target}`);
  const { compiler, emulator } = machines[target];
  const [cc, ...flags] = compiler;
  const source = join(import.meta.dirname, '../testing/stub-driver.c');
  execFileSync(cc, [...flags, '-O1', source, '-o', program]);
  const offsets = [
    at.fakeClockGettime,
    at.fakeGettimeofday,
    at.fakeTime,
    at.realClockGettime,
    at.configuration,
  ];
  const [command, ...argv] = [...emulator, program, stub, ...offsets.map(String)] as [string, ...string[]];
  return (requests) => {
    const input = requests.map(
      ({ clock, wall, monotonic, t }) =>
        `${clock} ${t / second} ${t % second} ${hex(wall)}${hex(monotonic)}\n`,
    );
    const { stdout, status } = spawnSync(command, argv, { input: input.join(''), encoding: 'utf8' });
    expect(status).toBe(0);
    return stdout.trim().split('\n');
  };
}

function hex({ count, ring }: SkewedClock): string {
  const number = Buffer.alloc(layout.ring);
  number.writeUInt32LE(count);
  return Buffer.concat([number, ...ring.map(encode)]).toString('hex');
}

function missingTool(target: Target): string | undefined {
  const { compiler, emulator } = machines[target];
  return [compiler[0], ...emulator].find((tool) => commandPath(tool) === undefined);
}
