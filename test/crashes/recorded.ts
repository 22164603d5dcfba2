/** What the programs in `programs/` printed when they failed, and what Labrys makes of it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { causeOf, type CrashCause } from '../../harness/support/crash-cause.ts';
import { decisiveOf, reportsIn } from '../../harness/support/crash-report.ts';

export interface Recorded {
  readonly toolchain: string;
  readonly version: string;
  /** The argument that made the program fail. */
  readonly failure: string;
  readonly about: string;
  readonly code?: number;
  readonly signal?: string;
  readonly stdout: readonly string[];
  readonly stderr: readonly string[];
}

export const recorded = (): readonly Recorded[] =>
  JSON.parse(readFileSync(join(import.meta.dirname, 'recorded.json'), 'utf8')) as Recorded[];

/**
 * Returns the cause of a recorded failure, or undefined if it is not a crash. The exit code 0 stands for running on.
 */
export function causeIn({ code, signal, stdout, stderr }: Recorded): CrashCause | undefined {
  const report = decisiveOf([stderr, stdout].flatMap((lines) => reportsIn(lines)));
  if (code === 0) return report?.isCertain ? causeOf({ report }) : undefined;
  return causeOf({ status: { code, signal }, report, lines: [...stdout, ...stderr] });
}
