/** Quote a word for the shell if necessary. */
export const quoted = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;

/** Split a command line into words, as a shell does. The inverse of {@link quoted}. */
export const argumentsOf = (line: string): readonly string[] =>
  [...line.matchAll(/(?:[^\s'"\\]+|'[^']*'|"[^"]*"|\\.)+/gs)].map(([word]) =>
    word.replaceAll(/'([^']*)'|"([^"]*)"|\\(.)/gs, '$1$2$3'),
  );

/** A command line `npx labrys COMMAND …` with another command and the same arguments. An empty line stays empty. */
export const withCommand = (line: string, command: string): string =>
  argumentsOf(line)
    .map((word, i) => (i === 2 ? command : quoted(word)))
    .join(' ');
