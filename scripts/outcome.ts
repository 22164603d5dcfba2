import { existsSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';

/** The result of one stage of the test suite, such as the unit tests. */
export interface Outcome {
  readonly passed: number;
  /** The failed tests, each with its file, name and the first lines of its error. */
  readonly failed: readonly string[];
  /** The reason why each skipped test was skipped. */
  readonly skipped: readonly string[];
  readonly files: readonly { readonly path: string; readonly seconds: number }[];
}

/** The parts of Vitest's JSON report that this script uses. */
interface Report {
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly message?: string;
    /** The time at which the file's tests started, in milliseconds since the Unix epoch. */
    readonly startTime: number;
    readonly endTime: number;
    readonly assertionResults: readonly {
      readonly status: string;
      readonly title: string;
      readonly ancestorTitles: readonly string[];
      readonly tags?: readonly string[];
      readonly failureMessages?: readonly string[];
    }[];
  }[];
}

/** Reads the JSON report that Vitest wrote to `file`. `status` is Vitest's exit code. */
export function outcomeOf(step: string, file: string, status: number | null): Outcome {
  if (!existsSync(file))
    return {
      passed: 0,
      failed: [`${step}: the runner left no report (exit ${status})`],
      skipped: [],
      files: [],
    };
  let passed = 0;
  const failed: string[] = [];
  const skipped: string[] = [];
  const { testResults } = JSON.parse(readFileSync(file, 'utf8')) as Report;
  for (const { name, status: fileStatus, message, assertionResults } of testResults) {
    const path = relative(process.cwd(), name);
    for (const { status: testStatus, title, ancestorTitles, tags, failureMessages } of assertionResults) {
      const test = [...ancestorTitles, title].join(' > ');
      if (testStatus === 'passed') passed++;
      else if (testStatus === 'failed') failed.push(`${path}: ${test}${beginning(failureMessages?.[0])}`);
      // The name of a skipped test includes the reason: `etcd on docker (skipped: no engine answers)`.
      else skipped.push(/skipped: ([^)]*)/.exec(test)?.[1] ?? otherReason(test, tags));
    }
    // If the file failed but none of its tests did, it could not be loaded or one of its hooks failed.
    if (fileStatus === 'failed' && !assertionResults.some((test) => test.status === 'failed'))
      failed.push(`${path}${beginning(message)}`);
  }
  // Vitest can fail even though no test did, for example because of an unhandled rejection.
  if (status !== 0 && failed.length === 0) failed.push(`${step}: the runner exited with code ${status}`);
  const files = testResults.map(({ name, startTime, endTime }) => ({
    path: relative(process.cwd(), name),
    seconds: (endTime - startTime) / 1000,
  }));
  return { passed, failed, skipped, files };
}

function otherReason(test: string, tags: readonly string[] = []): string {
  return tags.includes('exhaustive')
    ? 'too long for every run; `npm test -- all exhaustive` includes it'
    : `no reason given: ${test}`;
}

function beginning(error = ''): string {
  return error
    .split('\n')
    .slice(0, 12)
    .map((line) => `\n    ${line}`)
    .join('');
}
