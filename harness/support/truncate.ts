/**
 * Truncates text to `limit` characters, the last of which is `…`. Returns an empty string if only the `…` would remain.
 */
export function truncate(text: string, limit: number): string {
  const characters = Array.from(text);
  if (characters.length <= limit) return text;
  return limit < 2 ? '' : `${characters.slice(0, limit - 1).join('')}…`;
}
