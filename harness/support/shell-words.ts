/** Quote a word for the shell if necessary. */
export const quoted = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;

/** Split a command line into words, as a shell does. The inverse of {@link quoted}. */
export const argumentsOf = (line: string): readonly string[] =>
  [...line.matchAll(/(?:[^\s'"\\]+|'[^']*'|"[^"]*"|\\.)+/gs)].map(([word]) =>
    word.replaceAll(/'([^']*)'|"([^"]*)"|\\(.)/gs, '$1$2$3'),
  );
