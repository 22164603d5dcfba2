import type { Settings, SystemOption } from 'labrys';

/**
 * The `retries` option, for systems whose client library can retry requests automatically. Most applications leave
 * these retries enabled, and some bugs appear only with retries, so a swarm enables them in three out of four tests.
 *
 * With retries, an error describes only the last attempt, and an earlier attempt may have taken effect. A client must
 * therefore throw `NotApplied` only if it knows that the library has sent nothing.
 *
 * The library must also guarantee that a retried request is applied at most once. If it does not, remove the option's
 * `variations`, because a swarm would report the duplicates as violations.
 */
export const retriesOption: SystemOption = {
  about:
    'on: the client library repeats requests after errors and timeouts, as in most applications; off: it sends each request once',
  default: 'off',
  choices: ['off', 'on'],
  variations: ['on', 'on', 'on', 'off'],
};

/** Whether the client library's built-in retries are enabled. See {@link retriesOption}. */
export const libraryRetries = ({ options }: Pick<Settings, 'options'>): boolean =>
  options['retries'] === 'on';
