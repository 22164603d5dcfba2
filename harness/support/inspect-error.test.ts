import { expect, test } from 'vitest';
import { EnvironmentError, NodeError } from '../errors.ts';
import { errorLine, firstError } from './inspect-error.ts';

test('a node error is reported even if clean-up fails repeatedly after it', async () => {
  const node = new NodeError('n1', 'never became ready', { lastLines: [] });
  const run = async (): Promise<void> => {
    await using undo = new AsyncDisposableStack();
    undo.defer(() => Promise.reject(new EnvironmentError('cannot remove its network')));
    undo.defer(() => Promise.reject(new EnvironmentError('cannot remove its container')));
    throw node;
  };
  const thrown = await run().catch((error: unknown) => error);
  expect(thrown).not.toBe(node);
  expect(firstError(thrown)).toBe(node);
  expect(firstError(node)).toBe(node);
});

test.each([
  [
    'Node',
    [
      '      throw er;',
      'Error: listen EADDRINUSE: address already in use',
      '    at x',
      "  code: 'EADDRINUSE',",
      '}',
      '',
      'Node.js v24.1.0',
    ],
    'Error: listen EADDRINUSE: address already in use',
  ],
  ['Node, with a code', ['TypeError [ERR_X]: bad', '    at y', 'Node.js v24'], 'TypeError [ERR_X]: bad'],
  [
    'Python',
    ['Traceback (most recent call last):', '  File "x"', 'OSError: [Errno 98] Address already in use'],
    'OSError: [Errno 98] Address already in use',
  ],
  ['Go', ['panic: no quorum', '', 'goroutine 1 [running]:', 'main.main()', '\t/x.go:3'], 'panic: no quorum'],
  ['Java', ['java.net.BindException: Address in use', '\tat a.b'], 'java.net.BindException: Address in use'],
  [
    'Java, with a cause',
    [
      'java.lang.RuntimeException: Unable to run',
      '\tat a.b',
      'Caused by: java.io.IOException: No snapshot',
      '\t... 4 more',
    ],
    'Caused by: java.io.IOException: No snapshot',
  ],
  [
    'Erlang',
    [
      'error:{badmatch,1}',
      '',
      'Kernel pid terminated (x) ("{badmatch,1}")',
      '',
      'Crash dump is being written to: y',
    ],
    'Kernel pid terminated (x) ("{badmatch,1}")',
  ],
  [
    'Node, with a function that is named like an error',
    ['Error: full', '    at onError (a.js:1:2)'],
    'Error: full',
  ],
  [
    'Node, without a stack',
    ['[Error: EIO: i/o error, read] {', '  errno: -5', '}'],
    '[Error: EIO: i/o error, read] {',
  ],
  ['a shell', ['starting', 'sh: 1: etcd: not found', ''], 'sh: 1: etcd: not found'],
  ['any language, without output', [], undefined],
])('the error line of a program in %s is found', (_, lines, expected) => {
  expect(errorLine(lines)).toBe(expected);
});
