import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { seeded } from '../../random.ts';
import type { PossibleFault } from '../fault-schedule.ts';
import { applicationTimeMs, scheduleForApplication } from './schedule-application.ts';

const FAULTS: readonly PossibleFault[] = [
  { name: 'kill', variant: 'service', variants: ['one'], killsNodes: true, onlyKills: true },
  { name: 'lost-reply', variant: 'link', variants: ['link'] },
  { name: 'pause', variant: 'service', variants: ['one'], disablesNodes: true },
  { name: 'partition', variant: 'link', variants: ['one'], disablesNodes: true },
  { name: 'reset', variant: 'link', variants: ['one'] },
  { name: 'lost-request', variant: 'link', variants: ['link'], forApplications: true },
  { name: 'stall', variant: 'link', variants: ['link'], forApplications: true, minDurationMs: 11_000 },
];

const nodes = fc.integer({ min: 2, max: 30 });

test('in the default time, enough kills and lost replies for all nodes and links come first, and each other fault follows', async () => {
  await fc.assert(
    fc.property(nodes, fc.nat(), (count, seed) => {
      const schedule = scheduleForApplication(FAULTS, applicationTimeMs(count), count, seeded(seed));
      const names = schedule.map(({ fault }) => fault);
      const first = names.slice(0, count + Math.ceil(1.5 * count));
      expect(first.filter((name) => name === 'kill')).toHaveLength(count);
      expect(new Set(first)).toEqual(new Set(['kill', 'lost-reply']));
      expect(new Set(names)).toEqual(new Set(FAULTS.map(({ name }) => name)));
    }),
  );
});

test('a run of any length has a fault, and its faults follow one another within its time', async () => {
  await fc.assert(
    fc.property(nodes, fc.nat(), fc.integer({ min: 100, max: 200_000 }), (count, seed, ms) => {
      const schedule = scheduleForApplication(FAULTS, ms, count, seeded(seed));
      expect(schedule).not.toEqual([]);
      for (const [i, { atMs, durationMs }] of schedule.entries()) {
        expect(durationMs).toBeGreaterThan(0);
        expect(atMs + durationMs).toBeLessThan(schedule[i + 1]?.atMs ?? ms);
      }
    }),
  );
});

test('a long fault that does not fit is left out rather than cut short, unless the run would have no fault', async () => {
  await fc.assert(
    fc.property(nodes, fc.nat(), fc.integer({ min: 100, max: 200_000 }), (count, seed, ms) => {
      const stalls = (faults: readonly PossibleFault[]) =>
        scheduleForApplication(faults, ms, count, seeded(seed)).filter(({ fault }) => fault === 'stall');
      for (const { durationMs } of stalls(FAULTS)) expect(durationMs).toBeGreaterThanOrEqual(11_000);
      expect(stalls(FAULTS.slice(-1))).not.toEqual([]);
    }),
  );
});
