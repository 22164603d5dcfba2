import { mysqlDialect } from '../../shared/mysql/mysql-forms.ts';
import { type MysqlProduct, ownServer } from '../../shared/mysql/mysql-session.ts';
import { COMMON_TABLES, sqlClients, type Statements } from '../../shared/sql/sql-clients.ts';

const CLIENT: MysqlProduct = {
  account: { user: 'client', database: 'test' },
  // Error 1213 is a deadlock. Error 3101 means that the group rejected the transaction because it conflicts with
  // another. Error 1180 with InnoDB's error 149 is also a deadlock.
  conflicts: ['ER_LOCK_DEADLOCK', 'ER_TRANSACTION_ROLLBACK_DURING_COMMIT', 'ER_ERROR_DURING_COMMIT 149'],
  // Error 1205 is a lock wait timeout, and error 1290 means that the server is read-only.
  rejections: ['ER_LOCK_WAIT_TIMEOUT', 'ER_OPTION_PREVENTS_STATEMENT'],
};

/** The administrator's account. Unlike the clients' account, it can connect to a server in offline mode. */
export const ADMIN: MysqlProduct = { ...CLIENT, account: { user: 'labrys' } };

/** The statements that create the tables. They run once, before the clients start. */
export const SCHEMA = [
  ...COMMON_TABLES,
  'CREATE TABLE lists (name varchar(64) PRIMARY KEY, elements text)',
  'CREATE TABLE ids (id bigint PRIMARY KEY AUTO_INCREMENT)',
];

const statements: Statements = {
  writeRegister:
    'INSERT INTO registers (name, value) VALUES ($1, $2) AS new ON DUPLICATE KEY UPDATE value = new.value',
  compareAndSet: 'UPDATE registers SET value = $3 WHERE name = $1 AND value = $2',
  addToCounter:
    'INSERT INTO counters (name, sum) VALUES ($1, $2) AS new ON DUPLICATE KEY UPDATE sum = counters.sum + new.sum',
  writeAccount:
    'INSERT INTO accounts (bank, number, balance) VALUES ($1, $2, $3) AS new ON DUPLICATE KEY UPDATE balance = new.balance',
  appendToList:
    "INSERT INTO lists (name, elements) VALUES ($1, $2) AS new ON DUPLICATE KEY UPDATE elements = CONCAT(lists.elements, ',', new.elements)",
  readList: "SELECT CONCAT('[', elements, ']') AS elements FROM lists WHERE name = $1",
  nextId: 'INSERT INTO ids VALUES ()',
  // The `queue` workload is not supported, because MySQL cannot return a row that it deletes.
  dequeue: '',
};

/** Each client uses the server on its own node. */
export const clients = sqlClients(statements, (connection) => ownServer(CLIENT, connection), {
  dialect: mysqlDialect,
}).filter(({ workload }) => workload !== 'queue');
