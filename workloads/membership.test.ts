import { readJsonl } from 'knossos-js';
import { expect, test } from 'vitest';
import { seeded } from '../harness/random.ts';
import membership, { type MembershipOps } from './membership.ts';

test('nodes fall silent at the given interval, and are queried in between', () => {
  const source = membership.main({ every: 1000, lasting: 500, within: 5000, second: 0 }, seeded(1));
  if (!('next' in source)) throw new Error('expected a generator');
  const operations = Array.from({ length: 50 }, (_, i) =>
    source.next({ process: 0, node: 'n1', time: i * 1e8, random: seeded(1) }),
  );
  expect(
    operations.filter((operation) => typeof operation === 'object' && operation.f === 'silence'),
  ).toHaveLength(4);
  expect(operations[0]).toEqual({ f: 'members' });
});

test('with fewer clients than nodes, a list of all members is recognised, and is not enough for a pass', () => {
  const list = (type: string, value?: readonly string[]): string =>
    JSON.stringify({ process: 0, type, f: 'members', node: 'n1', ...(value && { value }) });
  const { history } = readJsonl<MembershipOps>(`${list('invoke')}\n${list('ok', ['n1', 'n2', 'n3'])}\n`);
  const occurred = (nodes: number): unknown =>
    Object.values(membership.sometimes?.(membership.defaults, { nodes, clients: 1 }, []) ?? {}).map((event) =>
      event(history),
    );
  expect([occurred(3), occurred(4)]).toEqual([
    [false, true],
    [false, false],
  ]);
});

test('the final phase queries all nodes before, during and after a silence', () => {
  const options = { every: 1000, lasting: 500, within: 2000, second: 0 };
  const source = membership.final?.(options, seeded(1));
  if (source === undefined || !('next' in source)) throw new Error('expected a generator');
  const operations: { readonly process: number; readonly f: string; readonly ms: number }[] = [];
  const done = new Set<number>();
  for (let ms = 0; done.size < 3; ms += 10)
    for (const process of [0, 1, 2]) {
      const next = source.next({ process, node: `n${process + 1}`, time: ms * 1e6, random: seeded(1) });
      if (next === 'done') done.add(process);
      else if (next !== 'wait') operations.push({ process, f: next.f, ms });
    }
  const silence = operations.find(({ f }) => f === 'silence');
  const settled = operations.filter(({ f }) => f === 'settled').map(({ ms }) => ms);
  expect(settled).toHaveLength(12);
  // The `silence` operation makes a node unresponsive for a while. We expect reads at three points: before it begins,
  // when the cluster must have detected the failure, and when the cluster must have detected the recovery.
  const began = silence?.ms ?? expect.unreachable();
  expect(settled.filter((ms) => ms < began)).toHaveLength(3);
  expect(settled.filter((ms) => ms > began + 2000 && ms < began + 3500)).toHaveLength(6);
  expect(settled.filter((ms) => ms > began + 3500 + 2000)).toHaveLength(3);
});

test('a second node falls silent after the first, and both return together', () => {
  const source = membership.final?.({ every: 1000, lasting: 500, within: 2000, second: 700 }, seeded(1));
  if (source === undefined || !('next' in source)) throw new Error('expected a generator');
  const silences = [];
  for (let ms = 0; ms < 20_000; ms += 10)
    for (const [process, node] of ['n1', 'n1', 'n2', 'n3'].entries()) {
      const next = source.next({ process, node, time: ms * 1e6, random: seeded(1) });
      if (typeof next === 'object' && next.f === 'silence') silences.push([node, ms, ms + next.value]);
    }
  expect(silences).toEqual([
    ['n1', 3000, 6500],
    ['n2', 3700, 6500],
  ]);
});

test('a node that only leaves itself out during its own silence has detected nothing', () => {
  const detected = (observer: string) => {
    const events = [
      { type: 'invoke', f: 'silence', node: 'n1', value: 3000 },
      { type: 'ok', f: 'silence', node: 'n1' },
      { type: 'invoke', f: 'members', node: observer },
      { type: 'ok', f: 'members', node: observer, value: ['n2', 'n3'] },
    ];
    const { history } = readJsonl<MembershipOps>(
      events.map((event) => `${JSON.stringify({ process: 0, ...event })}\n`).join(''),
    );
    const required = membership.sometimes?.(membership.defaults, { nodes: 3, clients: 3 }, []);
    return required?.['a node detected that another node had gone silent']?.(history);
  };
  expect([detected('n1'), detected('n2')]).toEqual([false, true]);
});
