import { checkingLine } from 'knossos-js/cli';

/** Prints a progress line every ten seconds while a run's history is being checked, until the result is disposed. */
export function printWhileChecking(print: (line: string) => void, limitSeconds: number): Disposable {
  const began = performance.now();
  const timer = setInterval(
    () => print(checkingLine((performance.now() - began) / 1000, limitSeconds)),
    10_000,
  ).unref();
  return { [Symbol.dispose]: () => clearInterval(timer) };
}
