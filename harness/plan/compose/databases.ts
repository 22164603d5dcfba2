/** Finds the databases of an application in its compose file. See {@link System.databases}. */
import type { ComposeService, Model } from '../../provision/docker/compose/model.ts';
import {
  parseDatabaseUrl,
  printDatabaseUrl,
  STANDARD_PORTS,
  type DatabaseProduct,
  type DatabaseUrl,
} from '../../support/database-url.ts';
import { settingsOf } from './account.ts';
import { listensAt, serversOf } from './select-services.ts';

type Variables = Readonly<Record<string, string>>;
type Account = Pick<DatabaseUrl, 'user' | 'password' | 'database'>;

/** Matches the name of each product's image or program, without a directory or a tag. */
const SERVER_NAMES: Readonly<Record<DatabaseProduct, RegExp>> = {
  postgresql: /^(postgres|postgresql|postgis|timescaledb|pgvector|citus)(-|$)/,
  mysql: /^(mysqld?|mariadbd?|percona|percona-server)(-server)?$/,
  mongodb: /^(mongo|mongod|mongodb|percona-server-mongodb)(-|$)/,
};
/** Matches the programs with which each product's health is usually checked. */
const HEALTH_CHECKS: Readonly<Record<DatabaseProduct, RegExp>> = {
  postgresql: /\bpg_isready\b/,
  mysql: /\b(mysqladmin|mariadb-admin)\b/,
  mongodb: /\bmongosh\b/,
};
/** Matches the images of poolers and tools, which may have the name, the port or the variables of a server. */
const NO_SERVER = /bouncer|pgpool|pgcat|proxy|router|exporter|admin|express|backup/;

/** For each product, the accounts that its usual images create, with the most privileged one first. */
const ACCOUNTS: Readonly<Record<DatabaseProduct, (env: Variables) => readonly Account[]>> = {
  postgresql(env) {
    const user = env['POSTGRES_USER'] ?? env['POSTGRESQL_USERNAME'] ?? 'postgres';
    const password = env['POSTGRES_PASSWORD'] ?? env['POSTGRESQL_PASSWORD'] ?? '';
    return [{ user, password, database: env['POSTGRES_DB'] ?? env['POSTGRESQL_DATABASE'] ?? 'postgres' }];
  },
  mysql(env) {
    const variable = (name: string): string => env[`MYSQL_${name}`] ?? env[`MARIADB_${name}`] ?? '';
    return [
      { user: 'root', password: variable('ROOT_PASSWORD'), database: '' },
      { user: variable('USER'), password: variable('PASSWORD'), database: '' },
    ].filter(({ user }) => user !== '');
  },
  mongodb(env) {
    const variable = (name: string) => env[`MONGO_INITDB_ROOT_${name}`] ?? env[`MONGODB_INITDB_ROOT_${name}`];
    const password = variable('PASSWORD') ?? env['MONGODB_ROOT_PASSWORD'] ?? '';
    const user = variable('USERNAME') ?? env['MONGODB_ROOT_USER'] ?? (password && 'root');
    return [{ user, password, database: 'admin' }];
  },
};

/**
 * Returns a URL for each account with which Labrys may be able to log in to a database. A service is a database if its
 * image, its program, its port or its health check says so, or if another service has its URL. The accounts come from the variables of
 * the database itself, and from these URLs.
 */
export function databasesIn(model: Model): readonly string[] {
  const at = (name: string): ComposeService => model.services[name] as ComposeService;
  const servers = serversOf(model).filter((name) => !NO_SERVER.test(baseName(at(name).image ?? name)));
  const mentioned = Object.values(model.services).flatMap((service) => {
    const { env, command } = settingsOf(model, service);
    return [...Object.values(env), ...command].flatMap(urlsIn);
  });
  const found = servers.flatMap((name): readonly DatabaseUrl[] => {
    const hosts = hostNamesOf(name, at(name));
    const urls = mentioned.filter(({ service }) => hosts.includes(service));
    const { env, command } = settingsOf(model, at(name));
    const product = urls[0]?.product ?? productOf(at(name), command);
    if (product === undefined) return [];
    const [ports, standard] = [listensAt(at(name)), STANDARD_PORTS[product]];
    const port = urls[0]?.port ?? (ports.includes(standard) ? standard : (ports[0] ?? standard));
    return [...ACCOUNTS[product](env), ...urls].map((one) => ({ ...one, product, port, service: name }));
  });
  return [...new Set(found.map(printDatabaseUrl))];
}

const baseName = (path: string): string => path.replace(/@.*/, '').replace(/.*\//, '').replace(/:.*/, '');

const urlsIn = (text: string): readonly DatabaseUrl[] =>
  (text.match(/\b[a-z][a-z\d+]{0,30}:\/\/[^\s"']+/g) ?? []).flatMap((url) => parseDatabaseUrl(url) ?? []);

const hostNamesOf = (name: string, service: ComposeService): readonly unknown[] => [
  name,
  service.container_name,
  service['hostname'],
  ...Object.values(service.networks ?? {}).flatMap((network) => network?.aliases ?? []),
];

function productOf(service: ComposeService, [program = '']: readonly string[]): DatabaseProduct | undefined {
  const products = Object.keys(SERVER_NAMES) as DatabaseProduct[];
  const names = [service.image ?? '', program].map(baseName);
  return (
    products.find((one) => names.some((name) => SERVER_NAMES[one].test(name))) ??
    products.find((one) => listensAt(service).includes(STANDARD_PORTS[one])) ??
    products.find((one) => HEALTH_CHECKS[one].test(service.healthcheck?.test?.join(' ') ?? ''))
  );
}
