import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Verdict } from '../../checker.ts';
import { linearizable } from '../../linearizable/linearizable.ts';
import { runs, unlimited } from '../../linearizable/testing/reference-comparison.ts';
import { casRegister, type CasRegisterOps } from '../../linearizable/models/register.ts';
import { MalformedHistory } from './malformed.ts';
import { readHistory } from './read-history.ts';
import { inPieces } from './testing/in-pieces.ts';

const rowsOf = (...operations: readonly object[]): unknown =>
  [...readHistory(operations.map((one) => JSON.stringify(one, undefined, 2)).join('\n')).history].map(
    ({ process, f, key, input, output, outcome }) => [process, f, key, input, output, outcome],
  );

test('operations with fields of usual names are read', () => {
  const common = { ClientId: 0, Call: 10, Return: 20 };
  expect(
    rowsOf(
      { ...common, Input: { Op: 1, Key: 'x', Value: 'a' }, Output: {} },
      { ...common, Input: { op: 'GET', key: 'x', value: '' }, Output: { value: 'a' }, Call: 15, Return: 30 },
      {
        ...common,
        Input: { Type: 'put', Key: 'x', Value: 3 },
        Output: { Err: 'timeout' },
        Call: 31,
        Return: 32,
      },
      {
        ...common,
        Input: { Op: 'get', Key: 'y' },
        Output: { Exists: false, Value: '' },
        Call: 40,
        Return: 50,
      },
    ),
  ).toEqual([
    [0, 'put', 'x', 'a', null, 'ok'],
    // This operation gets its own process, because its client had another operation in progress.
    [1, 'get', 'x', undefined, 'a', 'ok'],
    [0, 'put', 'x', 3, undefined, 'info'],
    [0, 'get', 'y', undefined, null, 'ok'],
  ]);
  expect(() => rowsOf({ ...common, Input: 3, Output: 4 })).toThrow('an "Input" that names its operation');
  expect(() => rowsOf({ ClientId: 0, Input: 3 })).toThrow(
    'an operation with "Input", "Call", "Output" and "Return"',
  );
});

test('a file is read in pieces as it is read at once, and nanoseconds since 1970 keep their order', () => {
  const text = `[${[
    [3, 4],
    [1, 2],
    [0, 3],
  ]
    .map(
      ([call, end], i) =>
        `{"ClientId":${i},"Input":{"Op":"put","Key":"é\\"}😀"},\n"Call":179000000000000000${call},"Return":179000000000000000${end}}`,
    )
    .join()}]`;
  for (const source of [text, ...[1, 2, 3, 50].map((length) => inPieces(text, length))])
    expect(
      [...readHistory(source).history].map((one) => [
        one.process,
        one.key,
        one.call,
        one.return,
        one.callTime,
      ]),
    ).toEqual([
      [2, 'é"}😀', 0, 4, 0],
      [1, 'é"}😀', 1, 2, 1],
      [0, 'é"}😀', 3, 5, 3],
    ]);
  expect(() => rowsOf({ ClientId: 0, Input: { Op: 'get' }, Call: 2, Return: 1 })).toThrow(
    'does not return before it is called',
  );
});

test('operations are the same in a line each, which is scanned, as in any other layout', async () => {
  const value = fc.constantFrom(null, 1, 'a', '', 'é', [1, 2], { a: 1 });
  const operation = fc
    .tuple(fc.nat(3), fc.constantFrom('get', 'Put', 2), value, value, fc.nat(30), fc.nat(30), fc.boolean())
    .map(([ClientId, Op, Value, value, Call, duration, Err]) => ({
      ClientId,
      Input: { Op, KEY: 'x', Value },
      Call,
      Output: { value, Err },
      Return: Call + duration,
    }));
  const read = (text: string): unknown => [...readHistory(text, { format: 'porcupine-json' }).history];
  await fc.assert(
    fc.property(fc.array(operation, { minLength: 1 }), (operations) => {
      const lines = operations.map((one) => JSON.stringify(one));
      const expected = read(JSON.stringify(operations, undefined, 2));
      expect(read(`${lines.join('\n')}\n`)).toEqual(expected);
      expect(read(`[\n${lines.join(',\n')}\n]`)).toEqual(expected);
    }),
    { numRuns: runs(300) },
  );
});

test('calls and returns with the same id are read', () => {
  const event = (ClientId: number, Kind: boolean, Value: unknown, Id: number): object => ({
    ClientId,
    Kind,
    Value,
    Id,
  });
  expect(
    rowsOf(
      event(0, false, { Op: 'put', Key: 'x', Value: '1' }, 7),
      event(1, false, { Op: 'get', Key: 'x' }, 8),
      event(0, true, null, 7),
      event(1, true, { Value: '1' }, 8),
      event(0, false, { Op: 'put', Key: 'x', Value: '2' }, 9),
    ),
  ).toEqual([
    [0, 'put', 'x', '1', null, 'ok'],
    [1, 'get', 'x', undefined, '1', 'ok'],
    [0, 'put', 'x', '2', undefined, 'info'],
  ]);
});

const put = (Key: string, Value: string, LeaseID = 0): object => ({
  Type: 'put-operation',
  Range: { Start: '', End: '' },
  Put: { Key, Value: { Value }, LeaseID },
  Delete: { Key: '' },
});
const remove = (Key: string): object => ({ ...put('', ''), Type: 'delete-operation', Delete: { Key } });
const range = (Start: string, End: string): object => ({ Start, End, Limit: 0 });

const KEYS = ['a', 'b', 'c'];
const key = fc.constantFrom(...KEYS);
const command = fc.oneof(
  fc.record({ do: fc.constant('put' as const), key, guarded: fc.boolean(), long: fc.boolean() }),
  fc.record({ do: fc.constant('delete' as const), key }),
  fc.record({ do: fc.constant('read' as const), key, all: fc.boolean() }),
  fc.record({ do: fc.constant('revoke' as const) }),
);

/**
 * Builds the operations that etcd's robustness tests would record for a correct store. Each operation takes effect at a
 * different time.
 */
function etcdOperations(
  commands: readonly {
    readonly request: typeof command extends fc.Arbitrary<infer T> ? T : never;
    readonly client: number;
    readonly before: number;
    readonly after: number;
    readonly isLost: boolean;
  }[],
): Record<string, unknown>[] {
  const state = new Map<
    string,
    { readonly Value: string; readonly ModRevision: number; readonly leased: boolean }
  >();
  let revision = 1;
  return commands.map(({ request, client, before, after, isLost }, i) => {
    const found = (names: readonly string[]): object => ({
      KVs: names.flatMap((Key) => {
        const held = state.get(Key);
        return held ? [{ Key, Value: hashed(held.Value), ModRevision: held.ModRevision }] : [];
      }),
    });
    let Input: object;
    let Output: object;
    if (request.do === 'read') {
      Input = { Type: 'range', Range: request.all ? range('a', 'd') : range(request.key, '') };
      Output = { Range: found(request.all ? KEYS : [request.key]), Revision: revision };
    } else if (request.do === 'revoke') {
      Input = { Type: 'leaseRevoke', Range: null, LeaseRevoke: { LeaseID: 7 } };
      for (const [name, { leased }] of state) if (leased) state.delete(name);
      Output = { LeaseRevoke: {}, Revision: ++revision };
    } else {
      const guarded = request.do === 'put' && request.guarded;
      const Value = `${i}${request.do === 'put' && request.long ? 'x'.repeat(20) : ''}`;
      const change = request.do === 'put' ? put(request.key, Value, i % 2 ? 7 : 0) : remove(request.key);
      const Conditions = guarded ? [{ Key: request.key, ExpectedRevision: i % 3 ? 0 : revision }] : null;
      const isMet =
        !Conditions || Conditions[0]?.ExpectedRevision === (state.get(request.key)?.ModRevision ?? 0);
      Input = {
        Type: 'txn',
        Range: null,
        Txn: { Conditions, OperationsOnSuccess: [change], OperationsOnFailure: null },
      };
      if (isMet) revision++;
      if (isMet && request.do === 'put')
        state.set(request.key, { Value, ModRevision: revision, leased: i % 2 === 1 });
      if (isMet && request.do === 'delete') state.delete(request.key);
      Output = { Txn: { Failure: !isMet, Results: isMet ? [{ KVs: null }] : [] }, Revision: revision };
    }
    const at = 1000 * (i + 1);
    return {
      ClientId: client,
      Input,
      Call: at - before,
      Output: isLost ? { Error: 'timeout', Revision: 0 } : { EtcdResponse: Output, Error: '' },
      Return: at + after,
    };
  });
}

/** Encodes a value the way etcd's tests do: a string of 20 or more characters is replaced with its FNV-1a hash. */
function hashed(text: string): object {
  if (text.length < 20) return { Value: text };
  let hash = 0x811c9dc5n;
  for (const character of text) hash = ((hash ^ BigInt(character.charCodeAt(0))) * 0x01000193n) & 0xffffffffn;
  return { Hash: Number(hash) };
}

test('a correct etcd causes no false positive, and a lost write is found', async () => {
  const time = fc.integer({ min: 1, max: 2500 });
  const one = fc.record({
    request: command,
    client: fc.nat(3),
    before: time,
    after: time,
    isLost: fc.nat(9).map((n) => n === 0),
  });
  const check = async (operations: readonly object[]): Promise<Verdict> => {
    const text = operations.map((operation) => JSON.stringify(operation, undefined, 2)).join('\n');
    const { history, format } = readHistory<CasRegisterOps>(text);
    expect(format).toBe('porcupine-json');
    return linearizable(casRegister).check(history, unlimited());
  };
  await fc.assert(
    fc.property(fc.array(one, { minLength: 1, maxLength: 12 }), async (commands) => {
      const operations = etcdOperations(commands);
      expect((await check(operations)).valid).toBe(true);
      const end = 1000 * (operations.length + 10);
      const [wrote, read] = ['put', 'read'].map((name, i) =>
        etcdOperations([
          {
            request: { do: name, key: 'z', guarded: false, long: false, all: false } as never,
            client: 9,
            before: 1,
            after: 1,
            isLost: false,
          },
        ]).map((operation) => ({ ...operation, Call: end + 10 * i, Return: end + 10 * i + 5 })),
      );
      expect((await check([...operations, ...(wrote ?? []), ...(read ?? [])])).valid).toBe(false);
    }),
    { numRuns: runs(300) },
  );
});

test('a damaged request or response of etcd is rejected with its line, or read', () => {
  const text = etcdOperations([
    {
      request: { do: 'put', key: 'a', guarded: true, long: false },
      client: 0,
      before: 1,
      after: 1,
      isLost: false,
    },
    { request: { do: 'read', key: 'a', all: true }, client: 0, before: 1, after: 1, isLost: false },
  ])
    .map((operation) => JSON.stringify(operation))
    .join('\n');
  const tokens = [...text.matchAll(/"[^"]*"(?!:)|\d+|null|\{\}|\[\]/g)];
  for (const { 0: token, index } of tokens)
    for (const other of ['3', 'null', '"x"', '[{}]', '{}']) {
      const damaged = text.slice(0, index) + other + text.slice(index + token.length);
      try {
        readHistory(damaged);
      } catch (error) {
        expect(error, damaged).toBeInstanceOf(MalformedHistory);
      }
    }
});
