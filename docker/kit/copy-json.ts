/**
 * What `JSON.parse(JSON.stringify(value))` returns, several times faster for plain data. `undefined` if JSON has no such value.
 * Throws for a `bigint`, and for a value that contains itself.
 *
 * @param seal called with each new object and array, after its elements.
 */
export function copyJson(value: unknown, seal?: (copy: object) => void): unknown {
  // Adding 0 turns −0 into 0.
  if (typeof value === 'number') return Number.isFinite(value) ? value + 0 : null;
  if (typeof value === 'string' || typeof value === 'boolean' || value === null || value === undefined)
    return value;
  let copy: unknown[] | Record<string, unknown>;
  if (Array.isArray(value)) {
    copy = [];
    for (let i = 0; i < value.length; i++) copy.push(copyJson(value[i], seal) ?? null);
  } else if (
    Object.getPrototypeOf(value) === Object.prototype &&
    !Object.hasOwn(value, 'toJSON') &&
    !Object.hasOwn(value, '__proto__')
  ) {
    copy = {};
    for (const name in value) {
      const field = copyJson((value as Record<string, unknown>)[name], seal);
      if (field !== undefined) copy[name] = field;
    }
  } else {
    const text = JSON.stringify(value) as string | undefined;
    return (
      text && JSON.parse(text, (_, part: unknown) => (typeof part === 'object' && part && seal?.(part), part))
    );
  }
  seal?.(copy);
  return copy;
}
