import { mysqlDialect } from '../../shared/mysql/mysql-forms.ts';
import { type MysqlProduct, ownServer } from '../../shared/mysql/mysql-session.ts';
import { COMMON_TABLES, sqlClients, type Statements } from '../../shared/sql/sql-clients.ts';

export const GALERA: MysqlProduct = {
  account: { user: 'root', database: 'test' },
  // This error reports either a deadlock or a conflict with a transaction that another node has committed.
  conflicts: ['ER_LOCK_DEADLOCK'],
  // Error 1047 (`ER_UNKNOWN_COM_ERROR`) means that the node is not in Galera's primary component. Error 1180 is not
  // listed, because the transaction may have been applied despite it.
  rejections: ['ER_UNKNOWN_COM_ERROR', 'ER_LOCK_WAIT_TIMEOUT'],
  // If the server itself retries a statement, RETURNING also yields the rows of the attempt that was rolled back.
  variables: (options) =>
    `wsrep_retry_autocommit = 0, wsrep_sync_wait = ${Number(options['sync-wait'] ?? 7)}`,
};

/** The statements that create the tables. They run once, before the clients start. */
export const SCHEMA = [
  ...COMMON_TABLES,
  'CREATE TABLE lists (name varchar(64) PRIMARY KEY, elements text)',
  'CREATE TABLE jobs (id bigint PRIMARY KEY AUTO_INCREMENT, queue varchar(64), element int, KEY (queue, id))',
  'CREATE TABLE ids (id bigint PRIMARY KEY AUTO_INCREMENT)',
];

export const statements: Statements = {
  writeRegister:
    'INSERT INTO registers (name, value) VALUES ($1, $2) ON DUPLICATE KEY UPDATE value = VALUES(value)',
  compareAndSet: 'UPDATE registers SET value = $3 WHERE name = $1 AND value = $2',
  addToCounter:
    'INSERT INTO counters (name, sum) VALUES ($1, $2) ON DUPLICATE KEY UPDATE sum = sum + VALUES(sum)',
  writeAccount:
    'INSERT INTO accounts (bank, number, balance) VALUES ($1, $2, $3) ON DUPLICATE KEY UPDATE balance = VALUES(balance)',
  appendToList:
    "INSERT INTO lists (name, elements) VALUES ($1, $2) ON DUPLICATE KEY UPDATE elements = CONCAT(elements, ',', VALUES(elements))",
  readList: "SELECT CONCAT('[', elements, ']') AS elements FROM lists WHERE name = $1",
  dequeue: 'DELETE FROM jobs WHERE queue = $1 ORDER BY id LIMIT 1 RETURNING element',
  nextId: 'INSERT INTO ids VALUES () RETURNING id',
};

/** Every server accepts writes, so each client uses the server on its own node. */
export const clients = sqlClients(statements, (connection) => ownServer(GALERA, connection), {
  dialect: mysqlDialect,
});
