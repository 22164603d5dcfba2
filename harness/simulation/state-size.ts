/**
 * Measures the state of a simulated node. The threads of simulated programs load this file too, so it must not import
 * anything at run time.
 */
import type { Runtime } from 'node:inspector';

const WORD = 8;
/** The inspector can name an object only through an expression, so the objects are passed in this global variable. */
const EXCHANGE = 'labrys state size';

/** What {@link stateSize} needs to know about the node and its thread. */
export interface StateAccess {
  /** Sends a command to the inspector of this thread, which responds synchronously. */
  readonly post: (method: string, parameters: object) => object | undefined;
  /** Returns whether the variables that surround a function are part of the state, given the ID of its script. */
  readonly isNodeCode: (code: object, scriptId: () => string | undefined) => boolean;
  /** Returns whether a reference to an object is left out, together with everything behind it. */
  readonly isIgnored?: (object: object) => boolean;
}

/**
 * Estimates the size in bytes of everything that can be reached from some objects through properties, private fields,
 * arrays, maps, sets and the closures of the node's own functions. Unlike the size of the heap, the result is the same in
 * every run. It takes time linear in the number of objects.
 */
export function stateSize(roots: Iterable<object>, access: StateAccess): number {
  const seen = new Set<object>(roots);
  const contents = new Contents(access);
  let bytes = 0;
  // The iteration includes the objects that are added meanwhile.
  for (const object of seen) {
    const isBinary = ArrayBuffer.isView(object) || object instanceof ArrayBuffer;
    if (isBinary) bytes += object.byteLength;
    for (const value of isBinary ? [] : contents.of(object)) {
      if (isObject(value) && access.isIgnored?.(value)) continue;
      bytes += WORD + (typeof value === 'string' ? value.length : 0);
      if (isObject(value)) seen.add(value);
    }
  }
  return bytes;
}

const isObject = (value: unknown): value is object => Object(value) === value;

interface Property {
  readonly name: string;
  readonly value?: Runtime.RemoteObject;
}
type Properties = Partial<Record<'result' | 'privateProperties' | 'internalProperties', Property[]>>;

/** Lists what an object refers to. It uses the inspector for the references that reflection cannot reach. */
class Contents {
  readonly #access: StateAccess;
  /** The prototypes whose instances have no private fields. */
  readonly #plain = new Set<unknown>([Object.prototype, null]);
  /** The variables whose text has been counted. Many functions share one scope, which has no identity in the inspector. */
  readonly #counted = new Set<string>();

  constructor(access: StateAccess) {
    this.#access = access;
  }

  of(object: object): Iterable<unknown> {
    if (Array.isArray(object) || object instanceof Set) return object;
    if (object instanceof Map) return [...object.keys(), ...object.values()];
    if (object instanceof Promise || object instanceof Error) return [];
    const isCode = typeof object === 'function';
    // Descriptors are used so that no getter runs. Of a function, only what was assigned to it is state.
    const values = Reflect.ownKeys(object).flatMap((key): unknown[] => {
      const { value, enumerable } = Object.getOwnPropertyDescriptor(object, key) ?? {};
      return enumerable || !isCode ? [value] : [];
    });
    return [...values, ...(isCode ? this.#variablesOf(object) : this.#privateFieldsOf(object))];
  }

  #privateFieldsOf(object: object): readonly unknown[] {
    const prototype: unknown = Object.getPrototypeOf(object);
    if (this.#plain.has(prototype)) return [];
    const fields = this.#inspect(object, ({ privateProperties = [] }) => privateProperties);
    if (fields.length === 0) this.#plain.add(prototype);
    return fields;
  }

  #variablesOf(code: object): readonly unknown[] {
    const internal = ({ internalProperties }: Properties, name: string): Runtime.RemoteObject | undefined =>
      internalProperties?.find((one) => one.name === name)?.value;
    const scriptId = (): string | undefined => {
      let location: { scriptId?: string } | undefined;
      this.#inspect(code, (all) => ((location = internal(all, '[[FunctionLocation]]')?.value as never), []));
      return location?.scriptId;
    };
    if (!this.#access.isNodeCode(code, scriptId)) return [];
    return this.#inspect(code, (all) =>
      (this.#propertiesOf(internal(all, '[[Scopes]]')).result ?? [])
        .filter(({ value }) => /^(Closure|Block|Module)/.test(value?.description ?? ''))
        .flatMap(({ value }) => this.#propertiesOf(value).result ?? [])
        .filter(({ name, value }) => value?.type !== 'string' || this.#isNew(`${name} ${value.value}`)),
    );
  }

  #isNew(variable: string): boolean {
    return this.#counted.size < this.#counted.add(variable).size;
  }

  #propertiesOf(remote: Runtime.RemoteObject | undefined): Properties {
    const request = { objectId: remote?.objectId, ownProperties: true };
    return (remote && this.#access.post('Runtime.getProperties', request)) ?? {};
  }

  /** Returns the values of the properties that `find` has chosen from the inspector's description of an object. */
  #inspect(object: object, find: (all: Properties) => readonly Property[]): readonly unknown[] {
    const { post } = this.#access;
    const exchange = { object, values: [] };
    const variable = `globalThis[${JSON.stringify(EXCHANGE)}]`;
    Reflect.set(globalThis, EXCHANGE, exchange);
    try {
      const { result } = post('Runtime.evaluate', {
        expression: `${variable}.object`,
        objectGroup: EXCHANGE,
      }) as Runtime.EvaluateReturnType;
      const found = find(this.#propertiesOf(result));
      if (found.length > 0)
        post('Runtime.callFunctionOn', {
          objectId: result.objectId,
          functionDeclaration: `(...values) => { ${variable}.values = values; }`,
          arguments: found.map(({ value }) => ({
            objectId: value?.objectId,
            value: value?.value as unknown,
          })),
        });
      return exchange.values;
    } finally {
      post('Runtime.releaseObjectGroup', { objectGroup: EXCHANGE });
      Reflect.deleteProperty(globalThis, EXCHANGE);
    }
  }
}
