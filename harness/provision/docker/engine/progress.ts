import type Docker from 'dockerode';
import { EnvironmentError } from '../../../errors.ts';
import { linesOfTrace } from './buildkit-trace.ts';

/** Writes a line to the run's log. See {@link ClusterSpec.log}. */
export type ProgressLog = (line: Readonly<Record<string, unknown>>) => void;

interface Progress {
  readonly stream?: string;
  readonly status?: string;
  readonly errorDetail?: { readonly message?: string };
  /** The kind of message in `aux`. */
  readonly id?: string;
  readonly aux?: unknown;
}

/**
 * Waits for a long-running engine operation, such as a pull, build or import, and passes each line of its output to
 * `onLine`. Rejects if the engine reports an error, if the signal is aborted, or if there is no output for `silenceMs`.
 */
export async function followProgress(
  docker: Docker,
  start: (abortSignal: AbortSignal) => Promise<NodeJS.ReadableStream>,
  signal: AbortSignal,
  silenceMs: number,
  onLine: (line: string) => void = () => {},
): Promise<void> {
  const silence = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  const resetTimer = (): void => {
    clearTimeout(timer);
    timer = setTimeout(
      () => silence.abort(new EnvironmentError(`no output for ${silenceMs / 1000} s`)),
      silenceMs,
    );
  };
  resetTimer();
  const abortSignal = AbortSignal.any([signal, silence.signal]);
  const aborted = new Promise<never>((_, reject) => {
    abortSignal.addEventListener('abort', () => reject(abortSignal.reason as Error), { once: true });
  });
  aborted.catch(() => {}); // Avoid an unhandled rejection when nothing is awaiting this promise.
  try {
    abortSignal.throwIfAborted();
    const stream = await Promise.race([start(abortSignal), aborted]);
    const ended = new Promise<void>((resolve, reject) => {
      docker.modem.followProgress(
        stream,
        (error: Error | null) => (error ? reject(error) : resolve()),
        (event: Progress) => {
          resetTimer();
          if (event.errorDetail)
            reject(new EnvironmentError(event.errorDetail.message?.trim() ?? 'it failed'));
          const isTrace = event.id === 'moby.buildkit.trace' && typeof event.aux === 'string';
          for (const line of isTrace ? linesOfTrace(event.aux) : [event.stream ?? event.status ?? ''])
            if (line.trim() !== '') onLine(line.trimEnd());
        },
      );
    });
    await Promise.race([ended, aborted]);
  } finally {
    clearTimeout(timer);
  }
}
