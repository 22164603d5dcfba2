import primaryBackup from '../example/primary-backup.ts';
import type { Messages, ProtocolNode, Protocol } from '../kit.ts';

type Method = (input: unknown, caller: string | number) => unknown;

/**
 * The probability that a method throws at each of three points: before it begins, while it is running, and after it has
 * finished.
 */
const SHARE = 0.01;

/**
 * The example protocol, modified so that its methods randomly throw plain errors at every possible point. The protocol
 * remains correct despite these errors.
 */
const throwing: Protocol = (settings) => (host) => {
  const node = (primaryBackup as unknown as Protocol)(settings)(host);
  const withErrors = (methods: object): object =>
    Object.fromEntries(
      Object.entries(methods).map(([name, method]: [string, Method]) => [
        name,
        async (...given: Parameters<Method>) => {
          const moment = host.random.fraction() / SHARE;
          if (moment < 1) throw new Error(`${name} was not begun`);
          const result = Promise.resolve(method(...given));
          if (moment < 2) {
            result.catch(() => {});
            throw new Error(`${name} goes on`);
          }
          await result;
          if (moment < 3) throw new Error(`${name} is complete`);
          return result;
        },
      ]),
    );
  return { ...node, peer: withErrors(node.peer), client: withErrors(node.client) } as ProtocolNode<
    Messages,
    Messages
  >;
};
export default throwing;
