// Exercises node:sqlite in the current directory and prints the results. The output must be the same in the simulation
// as on real Node.
import { readdirSync, statSync } from 'node:fs';
import { constants, DatabaseSync, StatementSync } from 'node:sqlite';
import { inspect } from 'node:util';

function show(compute) {
  let text;
  try {
    text = inspect(compute(), { depth: 5, breakLength: Infinity });
  } catch ({ name, message, code, errcode, errstr }) {
    text = `${name} ${code} ${errcode} ${errstr}: ${message}`;
  }
  console.log(String(compute).replaceAll(/\s+/g, ' '), '→', text);
}
// We omit the size of the WAL index, because it grows one memory page at a time, and pages are larger in WebAssembly.
const files = () => readdirSync('.').map((name) => `${name} ${name.endsWith('-shm') || statSync(name).size}`);

const db = new DatabaseSync('db');
const get = (sql, ...values) => db.prepare(sql).get(...values);
db.exec('create table t(k integer primary key, v unique); create table child(k references t)');
const insert = db.prepare('insert into t(v) values (?)');
for (const value of [1, 0.5, 2n ** 40n, 'é\u{1F600}', '', null, new Uint8Array(), Uint8Array.of(0, 255)])
  show(() => insert.run(value));
const all = db.prepare('select k, v, typeof(v) as type from t');
show(() => [all.all(), all.get(), all.columns(), all.sourceSQL, all instanceof StatementSync]);
show(() => [all.iterate().drop(6).toArray(), all.iterate().next(), all.iterate().return()]);
show(() => [insert.expandedSQL, get('select 1 where 0'), db.location().endsWith('/db'), db.location('none')]);
show(() => get('select :a, $b, ?, @c, ?', { a: 1, $b: 2, c: 3 }, 4, 5));
show(() => get('select ?2, ?1', 1, 2));
show(() => get('select :a', { b: 1 }));
show(() => get('select :a, $a', { a: 1 }));
show(() => get('select ?', 1, 2));
show(() => get('select ?', undefined));
show(() => get('select ?', 2n ** 63n));
show(() => get('select 1 << 60'));
show(() => get('select "quoted"'));
show(() => get('selec'));
show(() => db.exec(1));
show(() => insert.run(1));
show(() => db.exec('insert into child values (99)'));
show(() => db.exec('create table late(k references t deferrable initially deferred)'));
show(() => [get('insert into late values (99) returning k'), get('select count(*) from late')]);
show(() => new DatabaseSync('missing/db'));
show(() => new DatabaseSync('db', { timeout: 'long' }));
show(() => new DatabaseSync('db', { readOnly: true }).exec('delete from t'));
show(() => new DatabaseSync('db', { open: false }).prepare('select 1'));
show(() => new DatabaseSync('db', { readBigInts: true, returnArrays: true }).prepare('select 1 << 60').all());
show(() =>
  get(`select datetime(1e9, 'unixepoch', 'localtime'), json_extract('{"a":[1]}', '$.a[0]'), sqrt(4)`),
);
show(() => get('select length(randomblob(3e7)), random() = random()'));
show(() => ['page_size', 'synchronous', 'journal_mode', 'foreign_keys'].map((name) => get(`pragma ${name}`)));

db.function('twice', (value) => (value === 0 ? JSON.parse('') : value * 2));
db.aggregate('total', { start: 0, step: (sum, value) => sum + value, inverse: (sum, value) => sum - value });
show(() => get('select twice(4), total(k) from t'));
show(() => get('select twice(0)'));
show(() => get('select twice()'));
show(() => db.prepare('select total(k) over (order by k rows 1 preceding) from t limit 3').all());
const sql = new DatabaseSync(':memory:').createTagStore(1);
show(() => [sql.get`select ${1}`, sql.all`select ${'a'}, ${2}`, sql.size, sql.capacity]);

const copy = new DatabaseSync(':memory:');
copy.exec('create table t(k integer primary key, v unique)');
const session = db.createSession({ table: 't' });
insert.run('changed');
show(() => [session.changeset(), session.patchset().length]);
show(() => [1, 2].map(() => copy.applyChangeset(session.changeset())));
show(() => copy.applyChangeset(session.changeset(), { onConflict: () => constants.SQLITE_CHANGESET_OMIT }));
show(() => copy.prepare('select * from t').all());
copy.setAuthorizer((action) =>
  action === constants.SQLITE_DELETE ? constants.SQLITE_DENY : constants.SQLITE_OK,
);
show(() => copy.exec('delete from t'));

const other = new DatabaseSync('db', { timeout: 20 });
const count = () => other.prepare('select count(*) from t').get();
db.exec(`begin; insert into t(v) values ('uncommitted')`);
show(() => [db.isTransaction, count(), files()]);
show(() => other.exec('delete from t'));
db.exec(`commit; pragma journal_mode = wal; begin; insert into t(v) values ('in the log')`);
show(count);
show(() => other.exec('begin immediate'));
db.exec('commit');
show(() => [count(), files(), get('pragma wal_checkpoint(truncate)'), get('pragma integrity_check')]);
db.exec(`vacuum into 'backup'`);
other.close();
db.close();
show(() => [db.isOpen, files()]);
show(() => all.get());
show(() => db.close());
