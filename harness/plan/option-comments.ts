import { existsSync, readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

/**
 * The options of a workload with their comments: `keys` → `Number of keys in use at a time`. They are in the workload's file or
 * its declarations, and in those that it imports.
 */
export function optionComments(file: string): ReadonlyMap<string, string> {
  const comments = new Map<string, string>();
  const files = new Set([file]);
  // Files that are added meanwhile are visited, too.
  for (const one of files) {
    const text = declarationsOf(one);
    for (const [name, comment] of commentsIn(text)) if (!comments.has(name)) comments.set(name, comment);
    for (const [, path = ''] of text.matchAll(/(?: from |import\()['"](\.\/[^'"]+)['"]/g))
      files.add(resolve(dirname(one), path));
  }
  return comments;
}

/** Declarations import each other with the extension of the sources, which an installed package does not have. */
function declarationsOf(file: string): string {
  const found = [file, file.replace(/\.([cm]?)[jt]s$/, '.d.$1ts')].find(
    (path) => path.endsWith('ts') && existsSync(path),
  );
  return found === undefined ? '' : readFileSync(found, 'utf8');
}

/** Members without a comment have that of the member before. */
function* commentsIn(text: string): Generator<readonly [name: string, comment: string]> {
  for (const [, members = ''] of text.matchAll(/^export interface \w*Options\b[^{]*\{\n([^]*?)^\}/gm)) {
    let comment = '';
    for (const [, block, name] of members.matchAll(/\/\*\*([^]*?)\*\/|^ +readonly (\w+)\??:/gm)) {
      if (name === undefined) comment = inShort((block ?? '').replace(/\s+(?:\* )?/g, ' ').trim());
      else yield [name, comment];
    }
  }
}

/** The first sentence, or all if the comment lists the possible values. */
const inShort = (comment: string): string =>
  (/`: .*`: /.test(comment) ? comment : comment.replace(/(?<=\.) .*$/, '')).replace(/\.$/, '');
