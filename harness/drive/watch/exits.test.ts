import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readHistory } from '../../judge/read-history.ts';
import { annotationsNamed } from '../../record/annotations.ts';
import { memoryRecorder } from '../../record/recorder.ts';
import type { ExitStatus, Node, NodeGroup, SignaledProcess } from '../../runtime.ts';
import type { System } from '../../system.ts';
import { traitsOf } from '../../traits.ts';
import type { Excuse } from './excuses.ts';
import { NodeExits } from './exits.ts';
import { virtualTime } from '../testing/virtual-time.ts';

const status = (how: number | string): ExitStatus =>
  typeof how === 'number' ? { code: how, signal: undefined } : { code: undefined, signal: how };

/** Creates the node n1, whose process the test can end, and watches its exits. */
function watched(system: Partial<System> = {}, more: Partial<Node> = {}) {
  const time = virtualTime();
  const recorder = memoryRecorder(time);
  const process = { ended: undefined as ExitStatus | undefined, stderr: '' };
  const end = (how: number | string, text = ''): void => {
    if (process.ended) return;
    Object.assign(process, { ended: status(how), stderr: process.stderr + text });
  };
  const own = {
    name: 'n1',
    start: async () => void (process.ended = undefined),
    kill: async () => end('SIGKILL'),
    stop: async () => (end('SIGTERM'), 'ended'),
    state: async () => (process.ended ? 'dead' : 'running'),
    exitStatus: async () => process.ended,
    lastLines: () => [],
    readOutput() {
      const { stderr } = process;
      process.stderr = '';
      return { stdout: '', stderr };
    },
    ...more,
  } as Node;
  const faults = { isInjecting: false, excuses: [] as Excuse[], untilNs: Infinity };
  const exits = new NodeExits({
    cluster: { nodes: [own] },
    system: system as System,
    time,
    traits: traitsOf('sim', {}),
    recorder,
    log: () => {},
    onDown: () => {},
    faults: () => ({
      ...faults,
      excusesFor: (_, at) => (at <= faults.untilNs ? faults.excuses : []),
      hasLeftAlone: () => true,
    }),
  });
  /** Runs `act`, and returns the crashes and stops that are recorded in the end. */
  const outcome = async (act: () => unknown): Promise<string[]> => {
    await time.run(async () => (await act(), await exits.detect(true)));
    return annotationsNamed(readHistory(recorder.bytes()).annotations, 'crash', 'stop').map((one) =>
      one.name === 'crash' ? `${one.details?.title}` : 'stop',
    );
  };
  return { node: own, exits, process, end, faults, time, outcome };
}

const ASSERT = "db: log.c:7: save: Assertion `is_saved' failed.\n";
const ASSERTED = "Assertion `is_saved' failed in save";
const RACE =
  '==========\nWARNING: DATA RACE\nWrite at 0x1 by goroutine 7:\n  main.vote()\n      /a.go:3 +0x1\n\n';
const BUS =
  'fatal error: fault\n[signal SIGBUS: bus error code=0x2]\n\ngoroutine 7 [running]:\nmain.page()\n\t/a.go:3 +0x1\n';
const thrown = (error: string): string => `${error}\n    at save (/db.js:1:1)\n\nNode.js v24.0.0\n`;
const DISK = { fault: 'disk-full', deniesResource: true };
const KILL = { fault: 'kill', deniesResource: false };

test.each([true, false])(
  'the dump of a stop just before a kill does not count against the next process (seen earlier: %s)',
  async (isSeen) => {
    const dumps: SignaledProcess[] = [];
    const signaled = { whyNoDump: '', take: async () => dumps.splice(0) };
    const { node, exits, process, faults, outcome } = watched({ failStops: [/is_saved/] }, { signaled });
    const found = await outcome(async () => {
      faults.excuses = [DISK];
      process.stderr = ASSERT;
      if (isSeen) await exits.detect(true);
      dumps.push({ signal: 'SIGABRT', stack: undefined, dumpedAt: performance.now() });
      await node.kill();
      faults.excuses = [];
      await node.start();
    });
    expect(found).toEqual(['stop']);
  },
);

test.each([
  [137, true, []],
  [1, true, []],
  ['SIGSEGV', true, ['SIGSEGV']],
  [1, false, ['exit code 1']],
] as const)(
  'a parent that ends with %s under the OOM killer (which killed a child: %s)',
  async (how, hasKilled, expected) => {
    const triggerOomKill = async (): Promise<string> => {
      end(how);
      if (!hasKilled) throw new Error('its control group did not record an OOM kill');
      return 'killed';
    };
    const { node, end, outcome } = watched({}, { group: { triggerOomKill } as NodeGroup });
    expect(await outcome(() => node.group?.triggerOomKill().catch(() => {}))).toEqual(expected);
  },
);

test.each([
  ["terminate called after throwing an instance of 'std::system_error'\n", 'SIGABRT', 20, 'stop'],
  ['memory allocation of 8 bytes failed\n', 'SIGABRT', 20, 'stop'],
  ['memory allocation of 8 bytes failed\n', 'SIGABRT', 70, 'SIGABRT'],
  ['memory allocation of 8 bytes failed\n', 'SIGFPE', 20, 'SIGFPE'],
  ['java.io.IOException: a handled error\n', 'SIGABRT', 20, 'SIGABRT'],
])(
  'a process that prints %j, and ends with %s after %i s, is recorded as “%s”',
  async (text, how, seconds, expected) => {
    const { exits, process, end, faults, time, outcome } = watched();
    faults.excuses = [DISK];
    const found = await outcome(async () => {
      process.stderr = text;
      for (let i = 0; i < seconds; i++) await exits.detect().then(() => time.sleep(1000));
      end(how);
    });
    expect(found).toEqual([expected]);
  },
);

test.each([
  [8, 'stop'],
  [2, 'memory allocation of … bytes failed'],
])(
  'if a fault excuses a node for %i s, an abort that is announced after 5 s and takes 17 s is a %s',
  async (seconds, expected) => {
    const { exits, process, end, faults, time, outcome } = watched();
    Object.assign(faults, { excuses: [DISK], untilNs: seconds * 1e9 });
    const found = await outcome(async () => {
      await time.sleep(5000);
      process.stderr = 'memory allocation of 8 bytes failed\n';
      for (let i = 0; i < 17; i++) await exits.detect().then(() => time.sleep(1000));
      end('SIGABRT');
    });
    expect(found).toEqual([expected]);
  },
);

test('the exit of a wrapper is part of the slow abort of its child', async () => {
  const dumps: SignaledProcess[] = [];
  const { exits, process, end, faults, time, outcome } = watched(
    {},
    { signaled: { whyNoDump: '', take: async () => dumps.splice(0) } },
  );
  Object.assign(faults, { excuses: [DISK], untilNs: 5e9 });
  const found = await outcome(async () => {
    process.stderr = 'memory allocation of 8 bytes failed\n';
    for (let i = 0; i < 33; i++) {
      if (i === 29) dumps.push({ signal: 'SIGABRT', stack: undefined, dumpedAt: performance.now() });
      await exits.detect().then(() => time.sleep(1000));
    }
    end(134);
  });
  expect(found).toEqual(['stop']);
});

test('a report that has explained the abort of a child does not explain a later abort of the node', async () => {
  const dumps: SignaledProcess[] = [];
  const signaled = { whyNoDump: '', take: async () => dumps.splice(0) };
  const { exits, process, end, faults, time, outcome } = watched({}, { signaled });
  faults.excuses = [DISK];
  const found = await outcome(async () => {
    process.stderr = 'memory allocation of 8 bytes failed\n';
    dumps.push({ signal: 'SIGABRT', stack: undefined, dumpedAt: performance.now() });
    for (let i = 0; i < 40; i++) await exits.detect().then(() => time.sleep(1000));
    end('SIGABRT');
  });
  expect(found).toEqual(['stop', 'SIGABRT']);
});

test.each([
  [8000, 'stop'],
  [2000, 'SIGBUS'],
])(
  'a dump that is found 5 s after a fault, and is %i ms old, is recorded as “%s”',
  async (ageMs, expected) => {
    const dumps: SignaledProcess[] = [];
    const { faults, time, outcome } = watched(
      {},
      { signaled: { whyNoDump: '', take: async () => dumps.splice(0) } },
    );
    Object.assign(faults, { excuses: [DISK], untilNs: 10e9 });
    const found = await outcome(async () => {
      await time.sleep(15_000);
      dumps.push({ signal: 'SIGBUS', stack: undefined, dumpedAt: performance.now() - ageMs });
    });
    expect(found).toEqual([expected]);
  },
);

test('a fault excuses an exit, however long it takes to read the core dump', async () => {
  const take = async () => (await time.sleep(15_000), []);
  const { faults, end, time, outcome } = watched({}, { signaled: { whyNoDump: '', take } });
  Object.assign(faults, { excuses: [DISK], untilNs: 10e9 });
  expect(await outcome(() => end('SIGBUS'))).toEqual(['stop']);
});

test('every exit is a crash exactly once, whatever Labrys does before and after it, unless Labrys caused it', () =>
  fc.assert(
    fc.property(
      fc.array(fc.constantFrom('exit', 'segv', 'kill', 'stop', 'start', 'detect')),
      async (steps) => {
        const { node, exits, process, end, outcome } = watched();
        const expected: string[] = [];
        const found = await outcome(async () => {
          for (const step of steps)
            if (step === 'exit' || step === 'segv') {
              if (!process.ended) expected.push(step === 'exit' ? 'exit code 3' : 'SIGSEGV');
              end(step === 'exit' ? 3 : 'SIGSEGV');
            } else if (step === 'detect') await exits.detect();
            else await node[step]?.(0);
        });
        expect(found).toEqual(expected);
      },
    ),
  ));

test.each<[number | string, string, Excuse | undefined, boolean, string | undefined]>([
  [1, '', undefined, false, 'exit code 1'],
  [0, '', undefined, false, 'exit code 0'],
  ['SIGKILL', '', undefined, false, 'SIGKILL'],
  [1, '', DISK, false, 'stop'],
  [1, '', KILL, false, 'exit code 1'],
  ['SIGKILL', '', KILL, false, undefined],
  ['SIGSEGV', '', DISK, true, 'SIGSEGV'],
  [139, '', DISK, true, 'SIGSEGV'],
  [66, RACE, DISK, true, 'data race in main.vote'],
  ['SIGBUS', '', DISK, false, 'stop'],
  ['SIGBUS', '', KILL, false, 'SIGBUS'],
  [2, BUS, DISK, false, 'stop'],
  [2, BUS, undefined, false, 'fatal error: fault in main.page'],
  [2, BUS.replace('SIGBUS', 'SIGSEGV'), DISK, true, 'fatal error: fault in main.page'],
  ['SIGABRT', ASSERT, DISK, false, ASSERTED],
  ['SIGABRT', ASSERT, DISK, true, 'stop'],
  ['SIGABRT', ASSERT, KILL, true, ASSERTED],
  ['SIGABRT', ASSERT, undefined, true, ASSERTED],
  [1, thrown('Error: ENOSPC'), DISK, false, 'stop'],
  [1, thrown('Error: ENOSPC'), undefined, false, 'Error: ENOSPC in save'],
  [1, thrown('TypeError: no'), DISK, false, 'TypeError: no in save'],
])(
  'an exit with %s and %j under %j (declared: %s) is %s',
  async (how, text, excuse, isDeclared, expected) => {
    const { end, faults, outcome } = watched({ failStops: isDeclared ? [/./] : [/something else/] });
    faults.excuses = excuse ? [excuse] : [];
    expect(await outcome(() => end(how, text))).toEqual(expected === undefined ? [] : [expected]);
  },
);

test.each([
  ['db: virtual memory exhausted\n', 'stop'],
  ['db: virtual memory exhausted\ndb: recovered\n', 'SIGABRT'],
  [`${ASSERT}db: virtual memory exhausted\n`, ASSERTED],
])(
  'an abort after %j counts as %s, because only a last line without a message can excuse it',
  async (text, expected) => {
    const { end, faults, outcome } = watched({ failStops: [/memory exhausted/] });
    faults.excuses = [DISK];
    expect(await outcome(() => end('SIGABRT', text))).toEqual([expected]);
  },
);

test('a kill is not ascribed to a disk that failed shortly before', async () => {
  const { end, faults, outcome } = watched();
  faults.excuses = [DISK, KILL];
  expect(await outcome(() => end('SIGKILL', ''))).toEqual([]);
});

test('while the targets of a fault are unknown, only a failure that it might excuse has to wait', async () => {
  for (const [how, excuses, before, after] of [
    ['SIGSEGV', [DISK], 1, ['SIGSEGV']],
    [1, [DISK], 0, ['stop']],
    [1, [], 0, ['exit code 1']],
  ] as const) {
    const { exits, end, faults, outcome } = watched();
    const found = await outcome(async () => {
      faults.isInjecting = true;
      end(how);
      await exits.detect();
      expect(exits.crashes).toHaveLength(before);
      Object.assign(faults, { isInjecting: false, excuses });
    });
    expect(found).toEqual(after);
  }
});

test.each([
  ['a report and the exit that follows it much later', ASSERT, 'SIGABRT', '', [ASSERTED]],
  ['the failure of a child process and an unrelated exit', ASSERT, 3, '', [ASSERTED, 'exit code 3']],
  ['a race and an unrelated exit', RACE, 1, '', ['data race in main.vote', 'exit code 1']],
  [
    'a race just before a failed assertion',
    '',
    'SIGABRT',
    RACE + ASSERT,
    ['data race in main.vote', ASSERTED],
  ],
  [
    'an error that was handled long before an exit',
    'TypeError: no\n    at f (/a.js:1:1)\n',
    1,
    '',
    ['exit code 1'],
  ],
])('%s', async (_, earlier, how, last, expected) => {
  const { exits, process, end, time, outcome } = watched();
  const found = await outcome(async () => {
    // The output arrives in pieces that end in the middle of lines.
    for (const piece of [earlier.slice(0, 25), earlier.slice(25), ...Array<string>(30).fill('')]) {
      process.stderr += piece;
      await exits.detect();
      await time.sleep(300);
    }
    end(how, last);
  });
  expect(found).toEqual(expected);
});

test('the report of a child process is found although Labrys kills the node right afterward', async () => {
  const { node, process, outcome } = watched();
  process.stderr = ASSERT;
  expect(await outcome(() => node.kill().then(() => node.start()))).toEqual([ASSERTED]);
});

test('a node that is slow to start has not crashed', async () => {
  const slow = watched(
    {},
    { start: () => slow.time.sleep(5000).then(() => (slow.process.ended = undefined)) },
  );
  const { node, exits, time, outcome } = slow;
  const during = (): Promise<void> => time.sleep(1000).then(() => exits.detect());
  expect(await outcome(() => node.kill().then(() => Promise.all([node.start(), during()])))).toEqual([]);
});

test('a restart by a supervisor is a crash', async () => {
  const restarts = [status('SIGSEGV')];
  const { exits, outcome } = watched({}, { takeRestart: async () => restarts.pop() });
  expect(await outcome(() => exits.detect())).toEqual(['SIGSEGV']);
});

test('a node that something else has started again is still watched', async () => {
  const { exits, process, end, outcome } = watched();
  const found = await outcome(async () => {
    end(1);
    await exits.detect();
    process.ended = undefined;
    await exits.detect();
    end(2);
  });
  expect(found).toEqual(['exit code 1', 'exit code 2']);
});

test('a failpoint may end a node in any way, and a member that is removed may stop', async () => {
  const done = async (): Promise<void> => {};
  const armed = watched({ failpoints: { names: {}, arm: done } });
  await armed.exits.system.failpoints?.arm(armed.node, 'before-sync', { time: armed.time } as never);
  expect(await armed.outcome(() => armed.end('SIGABRT', ASSERT))).toEqual([]);
  for (const [how, text, expected] of [
    [1, '', 'stop'],
    ['SIGABRT', ASSERT, ASSERTED],
  ] as const) {
    const { exits, node, end, outcome } = watched({
      membership: { list: async () => [], remove: done, add: done },
    });
    await exits.system.membership?.remove(node, node, {} as never);
    expect(await outcome(() => end(how, text))).toEqual([expected]);
  }
});
