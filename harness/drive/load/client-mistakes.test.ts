import { execFileSync } from 'node:child_process';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { ClientMistakes, type ClientMistakesOptions } from './client-mistakes.ts';

const mistakes = (options: Partial<ClientMistakesOptions> = {}): ClientMistakes =>
  new ClientMistakes({ reads: new Set(['read']), mayAnswerAtOnce: false, ...options });

describe('outputs', () => {
  const outputAfter = (
    inputs: readonly unknown[],
    output: unknown,
    options?: Partial<ClientMistakesOptions> & { readonly f?: string; readonly input?: unknown },
  ): string | undefined => {
    const found = mistakes(options);
    for (const input of inputs) found.invoked('x0', input);
    return found.inOutput(options?.f ?? 'read', options?.input, output)?.message;
  };

  test('a number that was returned as a string', () => {
    const message = 'the client’s read returned the string "6", but all values are numbers';
    expect(outputAfter([undefined, 6], '6')).toBe(message);
    expect(outputAfter([[5, 6]], ['6', '7'])).toBe(message);
    const input = [['r', 'x', null]];
    expect(outputAfter([[['append', 'x', 6]]], [['r', 'x', [5, '6']]], { f: 'txn', input })).toBe(
      message.replace('read', 'txn'),
    );
  });

  test('strings are values if the workload has no numbers, or writes digits itself', () => {
    expect(outputAfter([undefined], '1734892348923489234')).toBeUndefined();
    expect(outputAfter([3, '6'], '6')).toBeUndefined();
    expect(outputAfter([3], ['n1', 'n2'])).toBeUndefined();
  });

  test('an object instead of the value in it', () => {
    expect(outputAfter([6], { value: 6 })).toBe('the client’s read returned an object, {"value":6}');
    expect(outputAfter([6], new Set([6]))).toBe('the client’s read returned an object, Set');
    expect(outputAfter([6], { value: 6 }, { returnsObjects: true })).toBeUndefined();
  });

  test('a write may return a response', () => {
    expect(outputAfter([6], { status: 200 }, { f: 'write', input: 6 })).toBeUndefined();
    expect(outputAfter([6], '6', { f: 'write', input: 6 })).toBeUndefined();
  });

  test.for([6, null, [], [5, 6], false, 'commit', ['pending', 2, null]])('%j is a response', (output) => {
    expect(outputAfter([6], output)).toBeUndefined();
  });
});

describe('writes that do not wait for the system', () => {
  /** Calls `write` up to 100 times. If a mistake in the client is detected, returns the error message. */
  const messageOf = async (
    write: () => Promise<unknown>,
    options?: Partial<ClientMistakesOptions>,
  ): Promise<string | undefined> => {
    const found = mistakes(options);
    for (let i = 0; i < 100; i++) {
      const mistakeOf = found.call('write');
      const mistake = mistakeOf?.(await write());
      if (mistake !== undefined) return mistake.message;
      await nextTurn();
    }
    return undefined;
  };
  const request = (): Promise<void> => nextTurn();

  test('are found', async () => {
    const withoutAwait = async (): Promise<void> => void request();
    expect(await messageOf(withoutAwait)).toBe(
      'the client’s write returned before the system could have responded',
    );
    expect(await messageOf(withoutAwait, { mayAnswerAtOnce: true })).toBeUndefined();
  });

  test('are not those that wait, return a response, or block the process', async () => {
    expect(await messageOf(request)).toBeUndefined();
    expect(await messageOf(async () => false)).toBeUndefined();
    expect(await messageOf(async () => void execFileSync('true'))).toBeUndefined();
  });
});
