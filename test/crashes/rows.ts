/** The rows of the catalog of mistakes for crashes. They run the C implementation of `store/` on real nodes. */
export interface CrashRow {
  /** What the node does, as a sentence without its period. */
  readonly about: string;
  readonly troubles: string;
  readonly nemesis: string;
  /** Whether the system lists the failure in `failStops`. */
  readonly isDeclared?: true;
  readonly verdict: 'pass' | 'violation';
  readonly says: RegExp;
  /** Whether the row needs core dumps and gdb. */
  readonly needsStack?: true;
  /** Whether the row needs a kernel that reveals the exit status of any process. */
  readonly needsExitStatus?: true;
}

export const CRASH_ROWS: readonly CrashRow[] = [
  {
    about: 'An assertion fails again and again',
    troubles: 'assert,early',
    nemesis: 'none',
    verdict: 'violation',
    says: /in serve \(server\.c:\d+\): “Assertion `requests < 400' failed”/,
  },
  {
    about: 'An assertion fails once, and the core dump is cut off by its limit',
    troubles: 'assert,early,once,short-dump',
    nemesis: 'none',
    verdict: 'violation',
    says: /“Assertion `requests < 400' failed”/,
  },
  {
    about: 'The node follows a null pointer and prints nothing, among kills',
    troubles: 'null,early',
    nemesis: 'kill',
    verdict: 'violation',
    says: /^n1 crashed with signal SIGSEGV at .* in compact \(server\.c:\d+\)/,
    needsStack: true,
  },
  {
    about: 'A child process follows a null pointer, and its parent says nothing',
    troubles: 'child,early',
    nemesis: 'none',
    verdict: 'violation',
    says: /^A process or thread of n1 failed with signal SIGSEGV at .* in compact \(server\.c:\d+\)/,
    needsStack: true,
  },
  {
    about: 'A child process follows a null pointer without a core dump, and its parent says nothing',
    troubles: 'worker,early',
    nemesis: 'none',
    verdict: 'violation',
    says: /^A process or thread of n1 failed with signal SIGSEGV at .* There is no stack, because /,
    needsExitStatus: true,
  },
  {
    about: 'The node follows a null pointer when it is told to stop',
    troubles: 'null-on-shutdown',
    nemesis: 'restart',
    verdict: 'violation',
    says: /^n1 crashed with signal SIGSEGV/,
  },
  {
    about: 'An assertion fails whenever the node is restarted',
    troubles: 'assert-on-restart',
    nemesis: 'kill',
    verdict: 'violation',
    says: /^n1 crashed with signal SIGABRT while it was starting at .* in recover /,
  },
  {
    about: 'An assertion fails after a failed write',
    troubles: 'assert-on-disk-error',
    nemesis: 'disk-error',
    verdict: 'violation',
    says: /“Assertion `is_saved' failed”.* under disk-error, declare that in its `failStops`/,
  },
  {
    about: 'An assertion fails after a failed write, and the system declares that',
    troubles: 'assert-on-disk-error',
    nemesis: 'disk-error',
    isDeclared: true,
    verdict: 'pass',
    says: /n1 stopped with signal SIGABRT because of disk-error/,
  },
  {
    about: 'The node follows a null pointer after a failed write, and the system declares that',
    troubles: 'null-on-disk-error',
    nemesis: 'disk-error',
    isDeclared: true,
    verdict: 'violation',
    says: /^n1 crashed with signal SIGSEGV/,
  },
  {
    about: 'The kernel cannot provide a page of a mapped file while the disk fails',
    troubles: 'bus-on-disk-error',
    nemesis: 'disk-error',
    verdict: 'pass',
    says: /n1 stopped with signal SIGBUS because of disk-error/,
  },
  {
    about: 'The node reads beyond the end of a mapped file, among kills',
    troubles: 'bus,early',
    nemesis: 'kill',
    verdict: 'violation',
    says: /^n1 crashed with signal SIGBUS/,
  },
  {
    about: 'The node uses the null pointer that a failed allocation returned',
    troubles: 'buffer,unchecked-allocation',
    nemesis: 'out-of-memory',
    verdict: 'violation',
    says: /^n1 crashed with signal SIGSEGV/,
  },
  {
    about: 'The node needs 2 MB of stack after an allocation has failed, and then exits with an error',
    troubles: 'buffer',
    nemesis: 'out-of-memory',
    verdict: 'pass',
    says: /n1 stopped with exit code 1 because of out-of-memory/,
  },
  {
    about: 'The node exits with an error after a failed write, and its log is full of alarming words',
    troubles: 'alarming-log',
    nemesis: 'disk-error',
    verdict: 'pass',
    says: /n1 stopped with exit code 1 because of disk-error \(“fatal: cannot write the journal/,
  },
];
