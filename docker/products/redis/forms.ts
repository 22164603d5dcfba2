/** The equivalent ways in which the clients send a command. Each way is replicated and logged differently. */
import type { Call, Forms, Settings } from 'labrys';
import type { Command, Reply } from './connection.ts';
import type { RedisStore } from './store.ts';

/** Returns the names of the forms. See {@link System.forms}. */
export const forms = (_: Settings['options'], workload: string): readonly string[] =>
  workload === 'sessions'
    ? []
    : ['other-command', 'script', 'multi', 'renamed-key', 'restored-key', 'expiring-key'];

/** Runs the command in its arguments. It raises the command's error with the same code. */
const CALL = 'return redis.pcall(unpack(ARGV))';

/** Scripts that leave a key as it was, and then run the command in their arguments. */
const RENAME = `
if redis.call('EXISTS', KEYS[1]) == 1 then
  local reply = redis.pcall('RENAME', KEYS[1], KEYS[2])
  if reply.err then return reply end
  redis.call('RENAME', KEYS[2], KEYS[1])
end
${CALL}`;
const RESTORE = `
local dump = redis.call('DUMP', KEYS[1])
if dump then
  local reply = redis.pcall('RESTORE', KEYS[1], 0, dump, 'REPLACE')
  if reply.err then return reply end
end
${CALL}`;
/** Gives a key a lifetime of a century, and then runs the command in its arguments. */
const EXPIRE = `
local reply = redis.pcall('EXPIRE', KEYS[1], 3200000000)
if type(reply) == 'table' then return reply end
${CALL}`;

type Context = Pick<Call, 'key' | 'form' | 'signal'>;

const inScript = (text: string, command: Command, ...otherKeys: string[]): Command => {
  const keys = [command[1] as string, ...otherKeys];
  return ['EVAL', text, `${keys.length}`, ...keys, ...command];
};

/** Returns the forms of a command that changes the key in its first argument. */
export function formsOfWrite(command: Command): Forms<Command> {
  const key = command[1] as string;
  // The braces put the second name in the same hash slot.
  const other = key.startsWith('{') ? `${key}~` : `{${key}}~`;
  return {
    plain: command,
    script: inScript(CALL, command),
    'renamed-key': inScript(RENAME, command, other),
    'restored-key': inScript(RESTORE, command),
    'expiring-key': inScript(EXPIRE, command),
  };
}

export const formsOfRead = (command: Command): Forms<Command> => ({
  plain: command,
  script: inScript(CALL, command),
});

/**
 * Sends a command that changes the key in its first argument.
 *
 * @param other another command that has the same effect
 */
export async function write(
  store: RedisStore,
  call: Context,
  command: Command,
  other?: Command,
): Promise<Reply> {
  const { key, form, signal } = call;
  const chosen = form({ plain: command, 'other-command': other });
  const sent = chosen[0] === 'EVAL' ? chosen : form(formsOfWrite(chosen));
  if (form({ plain: true, multi: false })) return await store.write(key, sent, signal);
  return (await store.transaction(key, [sent], signal))[0] as Reply;
}

/** Sends a command that reads the key in its first argument. `other` must have the same result. */
export const read = (
  store: RedisStore,
  { key, form, signal }: Context,
  command: Command,
  other?: Command,
): Promise<Reply> =>
  store.read(key, form(formsOfRead(form({ plain: command, 'other-command': other }))), signal);
