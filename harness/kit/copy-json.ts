/** Long sealed arrays without objects, each with a copy that is not sealed. `slice` copies that one at once. */
const flatArrays = new WeakMap<object, readonly unknown[]>();
const LONG = 1000;
/** How many elements of arrays were copied. It measures the size of messages and records without serialising them. */
export const copied = { elements: 0 };

/**
 * What `JSON.parse(JSON.stringify(value))` returns, several times faster for plain data. `undefined` if JSON has no such value.
 * Throws for a `bigint`, and for a value that contains itself.
 *
 * @param seal called with each new object and array, after its elements. It must make them immutable.
 */
export function copyJson(value: unknown, seal?: (copy: object) => void): unknown {
  // Adding 0 turns −0 into 0.
  if (typeof value === 'number') return Number.isFinite(value) ? value + 0 : null;
  if (typeof value === 'string' || typeof value === 'boolean' || value === null || value === undefined)
    return value;
  const flat = Array.isArray(value) && value.length >= LONG ? flatArrays.get(value) : undefined;
  if (flat) return seal ? value : flat.slice();
  let copy: unknown[] | Record<string, unknown>;
  if (Array.isArray(value)) {
    copied.elements += value.length;
    // oxlint-disable-next-line unicorn/no-new-array -- an array that grows takes room for 17 elements
    copy = new Array<unknown>(value.length);
    for (let i = 0; i < value.length; i++) {
      const part: unknown = value[i];
      copy[i] = Number.isInteger(part) ? (part as number) + 0 : (copyJson(part, seal) ?? null);
    }
    if (seal && copy.length >= LONG && copy.every((part) => typeof part !== 'object'))
      flatArrays.set(copy, copy.slice());
  } else {
    const fields = value as Record<string, unknown>;
    if (fields['toJSON'] !== undefined || Object.getPrototypeOf(value) !== Object.prototype)
      return throughText(value, seal);
    copy = {};
    for (const name in fields) {
      if (name === '__proto__') return throughText(value, seal);
      const field = copyJson(fields[name], seal);
      if (field !== undefined) copy[name] = field;
    }
  }
  seal?.(copy);
  return copy;
}

function throughText(value: unknown, seal?: (copy: object) => void): unknown {
  const text = JSON.stringify(value) as string | undefined;
  return (
    text && JSON.parse(text, (_, part: unknown) => (typeof part === 'object' && part && seal?.(part), part))
  );
}
