/**
 * Generates random write commands from the syntax in the manual. In a template, `[a|b]` is an optional choice, `(a|b)` is
 * a required one, and `$name` is an entry of {@link WORDS}. A server rejects many of the commands, for example because
 * it is too old for them. That does no harm, because a rejected command must not make the copies differ either.
 * The options that cause the known problems in the README are left out.
 */
import type { Random, Settings } from 'labrys';
import type { Command } from '../connection.ts';

const WORDS: Readonly<Record<string, string>> = {
  key: '(a|a|a|b|b|c)',
  value: `(x|y|z|1|2|-70000|007|1.5|${'long'.repeat(20)})`,
  count: '(0|1|1|2|3|20)',
  index: '(0|1|2|5|-1|-2)',
  number: '(0|1|2|-3|0.1|1e17|3.0000000000000004)',
  side: '(LEFT|RIGHT)',
  // A lifetime ends at once or after decades, so that nothing expires while the copies are compared.
  seconds: '(2000000000|3000000000)',
  ms: '($brief|2000000000000|3000000000000)',
  date: '(1|5000000000|6000000000)',
  lifetime: '(EX $seconds|PX $ms|EXAT $date|PXAT $date123)',
  if: '[NX|XX|GT|LT]',
  fields: 'FIELDS (1 $value|3 x y $value)',
  id: '(1|2|3|4|5|6)-0',
  group: '(g|g|g|h)',
  consumer: '(p|q|claimer)',
  references: '[KEEPREF|DELREF|ACKED]',
  trim: '((MAXLEN $count|MINID $id) $references|(MAXLEN ~ $count|MINID ~ $id) [LIMIT $count])',
};

const ANY_TYPE = [
  '(DEL|UNLINK|PERSIST|PERSIST) $key',
  '(EXPIRE $key (-1|$seconds)|PEXPIRE $key $ms|EXPIREAT $key $date|PEXPIREAT $key $date123) $if',
  '(RENAME|RENAMENX) $key $key',
  'COPY $key $key [DB $database] [REPLACE]',
  '(MOVE $key $database|SWAPDB $database $database|SELECT $database|FLUSHDB [ASYNC])',
  'SORT $key [LIMIT 0 $count] [DESC] [ALPHA] [BY nosort] STORE c',
  'RESTORE $key (0|$ms|$date123 ABSTTL) [REPLACE]',
];

/** The first template of each type creates values, and is used more often than the others. */
const TYPES = {
  strings: [
    'SET $key $value [NX|XX|IFEQ $value|IFNE $value] [GET] [$lifetime|KEEPTTL]',
    '(SETNX|GETSET|APPEND) $key $value',
    '(SETEX $key $seconds|PSETEX $key $ms|SETRANGE $key $count) $value',
    '(MSET|MSETNX) $key $value $key $value',
    'MSETEX 2 $key $value $key $value [NX|XX] [$lifetime|KEEPTTL]',
    '(GETDEL $key|DELEX $key (IFEQ|IFNE) $value|DELIFEQ $key $value)',
    'GETEX $key ($lifetime|PERSIST)',
    '((INCR|DECR) $key|(INCRBY|DECRBY) $key $index|INCRBYFLOAT $key $number)',
    'SETBIT $key $count[0] (0|1)',
    'BITFIELD $key [OVERFLOW (SAT|WRAP)] (SET|INCRBY) (u2|i8|i64) [#]$count $index',
    'BITOP (NOT|(AND|OR|XOR|DIFF|ONE) $key) $key $key',
  ],
  hyperloglogs: ['PFADD $key [$value] [$value]', '(PFMERGE|PFCOUNT) $key [$key]'],
  lists: [
    '(L|R)PUSH[X] $key $value [$value $value $value $value]',
    '(L|R)POP $key [$count]',
    '(LSET|LREM) $key $index $value',
    'LINSERT $key (BEFORE|AFTER) $value $value',
    'LTRIM $key $index $index',
    '(RPOPLPUSH $key $key|LMOVE $key $key $side $side)',
    '(LMPOP|BLMPOP 0) 2 $key $key $side [COUNT $count]',
    '((BLPOP|BRPOP|BRPOPLPUSH) $key $key|BLMOVE $key $key $side $side) 0',
  ],
  sets: [
    'SADD $key ($value $value|$index $count|1 2 3 4 5 6 7 8 9)',
    '(SREM $key $value|SMOVE $key $key) $value',
    'SPOP $key [$count|8]',
    'S(UNION|INTER|DIFF)STORE $key $key [$key]',
  ],
  'sorted sets': [
    'ZADD $key $if [CH] (INCR|($number|inf|-inf) $value) $number $value',
    '(ZINCRBY $key $number|ZREM $key) $value',
    '(ZREMRANGEBY(RANK|SCORE) $key $index $index|ZREMRANGEBYLEX $key - +)',
    '(ZPOP(MIN|MAX) $key [$count]|BZPOP(MIN|MAX) $key $key 0)',
    '(ZMPOP|BZMPOP 0) 2 $key $key (MIN|MAX) [COUNT $count]',
    'Z(UNION|INTER)STORE $key 2 $key $key [WEIGHTS $number $number] [AGGREGATE (MIN|MAX)]',
    '(ZDIFFSTORE $key 2 $key $key|ZRANGESTORE $key $key $index $index [BYSCORE [LIMIT 1 $count]] [REV])',
  ],
  places: [
    'GEOADD $key [NX|XX] [CH] $index $index $value',
    '(GEORADIUS $key 0 0|GEORADIUSBYMEMBER $key $value) 300 km (STORE $key|STOREDIST distances)',
    'GEOSEARCHSTORE $key $key FROMLONLAT 0 0 (BYRADIUS|BYBOX 500) 300 km',
  ],
  hashes: [
    '(HSET|HMSET) $key $value $value [x $value y $value]',
    '(HSETNX|HDEL) $key $value $value',
    '(HINCRBY|HINCRBYFLOAT) $key (x|$value) $number',
    '(HEXPIRE $key (0|$seconds)|HPEXPIRE $key $ms|HEXPIREAT $key $date|HPEXPIREAT $key $date123) $if $fields',
    '((HPERSIST|HGETDEL) $key|HGETEX $key ($lifetime|PERSIST)) $fields',
    'HSETEX $key [FNX] [$lifetime|$lifetime|KEEPTTL] FIELDS (1|2 x $value) $value $value',
  ],
  streams: [
    'XADD $key [NOMKSTREAM] $next-(0|*) $value $value',
    'XADD $key $trim $next-0 $value $value',
    'XADD (b|c) [IDMP p $value|IDMPAUTO p] * $value $value',
    'XGROUP CREATE $key $group (0|0|$|$id) MKSTREAM [[ENTRIESREAD 0]]',
    'XGROUP (SETID $key $group (0|$|$id) [ENTRIESREAD 0]|DESTROY $key h)',
    'XGROUP (CREATE|DEL)CONSUMER $key $group $consumer',
    'XREADGROUP GROUP $group $consumer [COUNT $count] [[BLOCK 0]] [[NOACK]] STREAMS ($key >|a b > >)',
    'XREADGROUP GROUP $group $consumer [COUNT $count] [[CLAIM 0]] STREAMS $key >',
    'XACK $key $group $id [$id]',
    'XDEL $key $id [$id]',
    '(XACKDEL $key $group $references|XDELEX $key [KEEPREF|ACKED]) IDS 2 $id $id',
    'XCLAIM $key $group claimer 0 $id $id [IDLE 5|TIME 5] [RETRYCOUNT $count] [FORCE] [JUSTID] [[LASTID $id]]',
    'XAUTOCLAIM $key $group claimer 0 (0|$id) [COUNT $count] [JUSTID]',
    'XTRIM $key $trim',
    'XSETID $key $next-0 [ENTRIESADDED $next00 [MAXDELETEDID $id]]',
  ],
} as const;

const CALL = 'return redis.pcall(unpack(ARGV))';
const RESTORE = `return redis.pcall('RESTORE', ARGV[1], ARGV[2], redis.call('DUMP', 'a'), unpack(ARGV, 3))`;

function expand(template: string, random: Random, words: Readonly<Record<string, string>>): Command {
  const text = template
    .replaceAll(/\$([a-z]+)/g, (_, name: string) => words[name] as string)
    .replaceAll(/[([]([^()[\]]*)([)\]])/g, (_, choices: string, end) =>
      end === ']' && random.below(2) === 0 ? '' : random.pick(choices.split('|')),
    );
  return text === template ? text.split(' ').filter(Boolean) : expand(text, random, words);
}

/** One command, or the commands of a transaction. */
export type Step = readonly Command[];

/**
 * Returns some dozens of steps for one type of value.
 *
 * @param isAlone whether the steps start from empty databases, and meet neither faults nor other steps
 */
export function randomSteps(
  random: Random,
  { options }: Settings,
  databases: readonly string[],
  isAlone: boolean,
  isValkey = false,
): readonly Step[] {
  const { streams, ...others } = TYPES;
  const [create, ...rest] =
    options['random-commands'] === 'streams'
      ? streams
      : random.pick([...Object.values(others), others.hashes, others.strings]);
  // XSETID must not lower the counters that other steps have raised.
  const avoided = isAlone ? [] : [/XSETID/];
  // A log that is rewritten as commands is known to lose the pending entries and the producers whose messages have been removed.
  if (options['aof-format'] === 'commands')
    avoided.push(isAlone && random.below(2) === 0 ? /XREADGROUP|XCLAIM|IDMP/ : /XDEL|XACKDEL|\$trim/);
  const allowed = rest.filter((template) => !avoided.some((pattern) => pattern.test(template)));
  // Each call omits some templates, because a frequent command can erase the traces of another.
  const templates = [create, create, ...allowed.filter(() => random.below(4) > 0), random.pick(ANY_TYPE)];
  // Valkey is known to bring back a field that had just expired when a command gave it another lifetime.
  const mayExpire = isAlone && !(isValkey && create === TYPES.hashes[0]);
  const words = { ...WORDS, database: `(${databases.join('|')})`, brief: mayExpire ? '1' : '1000000000000' };
  let next = 0;
  const command = (): Command => {
    const template = random.pick(templates);
    if (template.includes('$next')) next++;
    const plain = expand(template, random, { ...words, next: `${next}` });
    if (plain[0] === 'RESTORE') return ['EVAL', RESTORE, '0', ...plain.slice(1)];
    return random.below(8) === 0 ? ['EVAL', CALL, '0', ...plain] : plain;
  };
  return Array.from({ length: 10 + random.below(60) }, () =>
    random.below(10) === 0 ? [['MULTI'], command(), command(), ['EXEC']] : [command()],
  );
}
