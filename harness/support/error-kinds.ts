/** Describes the error messages in a history, for the driver that writes them and the code that reads them. */
import { AFTERMATH_NS } from 'knossos-js/authoring';

/**
 * Returns how long a fault still explains errors after it has ended, in nanoseconds. If the system's elections are slow,
 * this leaves room for two of them.
 */
export const aftermathOf = (electionSeconds = 0): number => Math.max(AFTERMATH_NS, 2e9 * electionSeconds);

/** A timeout shows that a request was lost only if Labrys waited this much longer for a late answer, in nanoseconds. */
export const LATE_ANSWER_NS = 3e9;
/** How long a call is kept open after its deadline at most, in nanoseconds. */
export const MAX_LATE_ANSWER_NS = 30e9;

/** Returns the error message for an operation that has received no response for `ms` milliseconds. */
export const noAnswerIn = (ms: number): string => `no answer in ${ms} ms`;

/** Returns whether a message was produced by {@link noAnswerIn}. */
export const isNoAnswer = (message: string): boolean => kindOfError(message) === kindOfError(noAnswerIn(0));

/** Replaces the numbers and ids in an error message with `#`, so that errors of one kind can be counted together. */
export const kindOfError = (message: string): string =>
  message.replaceAll(/\b(?=[a-f]*\d)(0x)?[\da-f]{8,}(-[\da-f]{4,})*\b|\d+/gi, '#');

/**
 * Matches the words with which programs report damaged data. A restart explains a refused connection, but it does not
 * explain these.
 */
const DAMAGE =
  /(?<!\b(0|no) )corrupt(?!ed shared memory)|\bXX00[12]\b|missing chunk|invalid page|image is malformed|is not a database|\bread only \d+ of \d+ bytes|\b(checksum|crc\d*)\b.*\b(mismatch|fail|error|invalid|wrong|does not match)|\b(bad|invalid|wrong|incorrect) (checksum|crc)|\btorn (page|write|record|row)|\bdamaged\b|marked as crashed|incorrect key file|unexpected (chunk|zero page)|structure needs cleaning|\b(bad|invalid|wrong) (\w+ )?magic|\bdata loss\b|(\0|\\u0000){2}|\b(decod|deserializ|unmarshal|pars)\w* (the |a )?(stored|row|record|block)\b/i;

/** Returns whether an error message speaks of damaged data, such as a wrong checksum. */
export const soundsLikeDamage = (message: string): boolean =>
  [message.slice(0, MAX_SEARCHED), message.slice(MAX_SEARCHED).slice(-MAX_SEARCHED)].some((part) =>
    DAMAGE.test(part.replaceAll(REQUEST, '')),
  );

/** Returns a function that searches an error message for some words, ignoring the request that the message quotes. */
const saying =
  (words: RegExp) =>
  (message: string): boolean =>
    words.test(message.slice(0, MAX_SEARCHED).replaceAll(REQUEST, ''));

/** Returns whether an error message speaks of a rate limit. */
export const soundsLikeRateLimit = saying(/\b429\b|too many requests|rate.?limit|throttl/i);

/** Returns whether an error message says that a service turns requests away for the moment. */
export const soundsLikeComeBackLater = (message: string): boolean =>
  soundsLikeRateLimit(message) || saying(/\b50[234]\b/)(message);

/** Returns whether an error message says that a service is still getting ready to serve. */
export const soundsLikeRecovery = saying(
  /safe.?mode|maintenance|recovering|in recovery|replay|loading|starting up|warming|catching up|grace/i,
);

/** Returns whether an error message speaks of a lock that somebody else holds. */
export const soundsLikeLock = saying(/(?<![a-z])(dead)?lock|(?<![a-z])busy(?![a-z])/i);

/** Returns whether a response or an error says in words what a 404 says. */
export const soundsLikeMissing = saying(
  /(?<!\b(host|server|leader|primary)[ _])\bnot[ _]found\b|\bno such (?!host)|\bdoes(n't| not) exist/i,
);

/** Returns whether a refusal says that the same request has been made before. */
export const soundsLikeDuplicate = saying(
  /duplicate|already|exists|in.progress|idempoten|concurrent|\b(re)?used\b|taken|unique/i,
);

/** Returns whether a refusal says that the time for the request has passed. */
export const soundsLikeTooLate = saying(
  /expire|too (late|old)|no longer|timed out|lapsed|closed|cancel|released|already/i,
);

/**
 * Returns whether the error of a request must have arisen in the services that handled it. That is the case if one of them
 * failed or called the request invalid, or if the connection was refused or broken.
 */
export const soundsLikeLocalFailure = (message: string): boolean =>
  /\breturned (error: )?(40[0135]|415|422|50[01])\b|\bfetch failed\b|\b(ECONNREFUSED|ECONNRESET|EPIPE)\b/.test(
    message.slice(0, MAX_SEARCHED),
  );

/** Summarizes what the functions above find in a message. Masking a secret must not change this summary. */
export const wordingOf = (message: string): string =>
  [
    isNoAnswer,
    soundsLikeDamage,
    soundsLikeRateLimit,
    soundsLikeComeBackLater,
    soundsLikeRecovery,
    soundsLikeLock,
    soundsLikeMissing,
    soundsLikeDuplicate,
    soundsLikeTooLate,
    soundsLikeLocalFailure,
  ]
    .map((test) => test(message))
    .join();

/** Returns the first passage that speaks of damaged data in a long text, such as an error page or a stack trace. */
export function passageAboutDamage(text: string): string | undefined {
  const passage = text.match(/[^<>\n]{1,1000}/g)?.find(soundsLikeDamage);
  const start = (passage?.search(DAMAGE) ?? 0) - 100;
  return start > 0 ? `…${passage?.slice(start)}` : passage;
}

/** This many characters are searched at each end of a message, because a long statement may precede the reason. */
const MAX_SEARCHED = 1000;
/** Matches the HTTP request that a message quotes, whose path says nothing about the error. */
const REQUEST = /\b(GET|HEAD|OPTIONS|POST|PUT|PATCH|DELETE) \S*\/\S*/g;

/**
 * The HTTP statuses that a healthy system returns from time to time: a conflict, a failed precondition, a lock or a
 * rate limit.
 */
export const ROUTINE_STATUSES: readonly number[] = [409, 412, 423, 425, 429];
