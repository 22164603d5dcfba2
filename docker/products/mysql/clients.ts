import { type MysqlProduct, ownServer } from '../mysql-session.ts';
import { COMMON_TABLES, sqlClients, type Statements } from '../sql-clients.ts';

const CLIENT: MysqlProduct = {
  account: { user: 'client', database: 'test' },
  // 1213; 3101: the group has rejected the transaction, because it conflicts with another; 1180 with InnoDB's 149: a deadlock.
  conflicts: ['ER_LOCK_DEADLOCK', 'ER_TRANSACTION_ROLLBACK_DURING_COMMIT', 'ER_ERROR_DURING_COMMIT 149'],
  // 1205; 1290: the server is read-only.
  rejections: ['ER_LOCK_WAIT_TIMEOUT', 'ER_OPTION_PREVENTS_STATEMENT'],
};

/** Unlike clients, it may also connect to a server in offline mode. */
export const ADMIN: MysqlProduct = { ...CLIENT, account: { user: 'labrys' } };

/** Created once, before the clients start. */
export const SCHEMA = [
  ...COMMON_TABLES,
  'CREATE TABLE lists (name varchar(64) PRIMARY KEY, elements text)',
  'CREATE TABLE ids (id bigint PRIMARY KEY AUTO_INCREMENT)',
];

const statements: Statements = {
  writeRegister: 'INSERT INTO registers VALUES ($1, $2) AS new ON DUPLICATE KEY UPDATE value = new.value',
  compareAndSet: 'UPDATE registers SET value = $3 WHERE name = $1 AND value = $2',
  addToCounter:
    'INSERT INTO counters VALUES ($1, $2) AS new ON DUPLICATE KEY UPDATE sum = counters.sum + new.sum',
  writeAccount:
    'INSERT INTO accounts VALUES ($1, $2, $3) AS new ON DUPLICATE KEY UPDATE balance = new.balance',
  appendToList:
    "INSERT INTO lists VALUES ($1, $2) AS new ON DUPLICATE KEY UPDATE elements = CONCAT(lists.elements, ',', new.elements)",
  readList: "SELECT CONCAT('[', elements, ']') AS elements FROM lists WHERE name = $1",
  nextId: 'INSERT INTO ids VALUES ()',
  // MySQL cannot return a row that it deletes.
  dequeue: '',
};

/** Each client uses the server on its own node. */
export const clients = sqlClients(statements, (connection) => ownServer(CLIENT, connection)).filter(
  ({ workload }) => workload !== 'queue',
);
