/** Describes the error messages in a history, for the driver that writes them and the code that reads them. */
import { AFTERMATH_NS } from 'knossos-js/authoring';
import { masked } from './secrets.ts';

/** Returns for how many nanoseconds a fault excuses outages after its end in any case. That leaves room for two elections. */
export const aftermathOf = (electionSeconds = 0): number => Math.max(AFTERMATH_NS, 2e9 * electionSeconds);

/** A timeout shows that a request was lost only if Labrys waited this much longer for a late answer, in nanoseconds. */
export const LATE_ANSWER_NS = 3e9;
/** How long a call is kept open after its deadline at most, in nanoseconds. */
export const MAX_LATE_ANSWER_NS = 30e9;

/** Returns the error message for an operation that has received no response for `ms` milliseconds. */
export const noAnswerIn = (ms: number): string => `no answer in ${ms} ms`;

/** Returns whether a message was produced by {@link noAnswerIn}. */
export const isNoAnswer = (message: string): boolean => kindOfError(message) === kindOfError(noAnswerIn(0));

/** The error message for an operation that Labrys has abandoned, because the load had to end at once. */
export const ABANDONED = 'the run was interrupted';

export const NUMBER_OR_ID = /\b(?=[a-f]*\d)(?:0x)?[\da-f]{8,}(?:-[\da-f]{4,})*\b|\d+/gi;

/** Replaces the numbers and ids in an error message with `#`, so that errors of one kind can be counted together. */
export const kindOfError = (message: string): string => message.replaceAll(NUMBER_OR_ID, '#');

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

/** Summarizes what the judge finds in a message. Masking a secret must not change this summary. */
export const wordingOf = (message: string): string => `${isNoAnswer(message)} ${soundsLikeDamage(message)}`;

/**
 * Returns the line of a system file that makes this error and its like normal. Secrets, and numbers other than statuses,
 * may vary.
 */
export function declarationOf(message: string): string {
  // The punctuation around a mask goes too, or else the pattern would look like a password and be masked again.
  const line = masked(message).replaceAll(/[:=]?\[masked\d*\]@?/g, '\0');
  const pattern = (line.slice(0, 100).split('\n')[0] ?? '')
    .split(/((?<=(?:returned|status|code|error:) )\d+)/)
    .map((part, i) =>
      i % 2 === 1
        ? part
        : part
            .replaceAll(/[$()*+./?[\\\]^{|}]/g, '\\$&')
            .replaceAll(NUMBER_OR_ID, (one) => (/\D/.test(one) ? '[\\w-]+' : '\\d+'))
            .replaceAll('\0', '.+'),
    );
  return `\`expectedErrors: [/${pattern.join('')}/]\``;
}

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
