import { Session, type Runtime } from 'node:inspector';

const WORD = 8;
/** The inspector can name an object only through an expression, so the objects are passed in this global variable. */
const EXCHANGE = 'labrys state size';
let session: Session | undefined;

/**
 * Estimates the size in bytes of everything that can be reached from a node through properties, private fields,
 * arrays, maps and sets. The only closure that is followed is the node's `start`, because others lead to the simulation.
 * Unlike the size of the heap, the result is the same
 * in every run. It takes time linear in the number of objects.
 */
export function stateSize(root: object): number {
  const seen = new Set<object>([root]);
  let bytes = 0;
  // The iteration includes the objects that are added meanwhile.
  for (const object of seen) {
    const isBinary = ArrayBuffer.isView(object) || object instanceof ArrayBuffer;
    if (isBinary) bytes += object.byteLength;
    for (const value of isBinary ? [] : contentsOf(object)) {
      bytes += WORD + (typeof value === 'string' ? value.length : 0);
      if (typeof value === 'object' && value !== null) seen.add(value);
    }
  }
  return bytes;
}

function contentsOf(object: object): Iterable<unknown> {
  if (Array.isArray(object) || object instanceof Set) return object;
  if (object instanceof Map) return [...object.keys(), ...object.values()];
  if (object instanceof Promise || object instanceof Error) return [];
  // Descriptors are used so that no getter runs.
  const values = Object.values(Object.getOwnPropertyDescriptors(object)).map(({ value }): unknown => value);
  const prototype: unknown = Object.getPrototypeOf(object);
  if (prototype !== Object.prototype && prototype !== null)
    return [...values, ...inspected(object, privateFieldsOf)];
  // A node that is a plain object keeps its state in the variables that surround its methods.
  const start: unknown = Object.getOwnPropertyDescriptor(object, 'start')?.value;
  return typeof start === 'function' ? [...values, ...inspected(start, variablesOf)] : values;
}

interface Property {
  readonly name: string;
  readonly value?: Runtime.RemoteObject;
}

const propertiesOf = (remote: Runtime.RemoteObject | undefined) =>
  (remote
    ? post('Runtime.getProperties', { objectId: remote.objectId, ownProperties: true })
    : {}) as Partial<Record<'result' | 'privateProperties' | 'internalProperties', Property[]>>;

const privateFieldsOf = (remote: Runtime.RemoteObject): readonly Property[] =>
  propertiesOf(remote).privateProperties ?? [];

function variablesOf(remote: Runtime.RemoteObject): readonly Property[] {
  const scopes = propertiesOf(remote).internalProperties?.find(({ name }) => name === '[[Scopes]]');
  return (propertiesOf(scopes?.value).result ?? [])
    .filter(({ value }) => /^(Closure|Block)/.test(value?.description ?? ''))
    .flatMap(({ value }) => propertiesOf(value).result ?? []);
}

/** Returns the values of the properties that `find` has found with the inspector, and that reflection cannot reach. */
function inspected(
  object: object,
  find: (remote: Runtime.RemoteObject) => readonly Property[],
): readonly unknown[] {
  const exchange = { object, values: [] };
  const variable = `globalThis[${JSON.stringify(EXCHANGE)}]`;
  Reflect.set(globalThis, EXCHANGE, exchange);
  try {
    const { result } = post('Runtime.evaluate', {
      expression: `${variable}.object`,
      objectGroup: EXCHANGE,
    }) as Runtime.EvaluateReturnType;
    post('Runtime.callFunctionOn', {
      objectId: result.objectId,
      functionDeclaration: `(...values) => { ${variable}.values = values; }`,
      arguments: find(result).map(({ value }) => ({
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

/** Sends a command to the inspector of this thread, which responds synchronously. */
function post(method: string, parameters: object): object | undefined {
  if (session === undefined) (session = new Session()).connect();
  const reply: { error?: Error | null; result?: object | undefined } = {};
  session.post(method, parameters, (error, result) => Object.assign(reply, { error, result }));
  if (reply.error) throw reply.error;
  return reply.result;
}
