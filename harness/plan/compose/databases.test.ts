import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ComposeService } from '../../provision/docker/compose/model.ts';
import { parseDatabaseUrl, printDatabaseUrl } from '../../support/database-url.ts';
import { databasesIn } from './databases.ts';

const api = (environment: Record<string, string> = {}): ComposeService => ({ image: 'shop', environment });

test.for<[string, Record<string, ComposeService>, string[]]>([
  [
    'the official image of PostgreSQL',
    { db: { image: 'postgres:18-alpine', environment: { POSTGRES_USER: 'ada', POSTGRES_PASSWORD: 'p@ss' } } },
    ['postgresql://ada:p%40ss@db:5432/postgres'],
  ],
  [
    'MariaDB with a random password for root',
    {
      db: { image: 'docker.io/library/mariadb', environment: { MARIADB_USER: 'ada', MARIADB_PASSWORD: 'p' } },
    },
    ['mysql://root:@db:3306/', 'mysql://ada:p@db:3306/'],
  ],
  [
    'a program on another port',
    { db: { command: ['/bin/mongod', '--port', '27018'] } },
    ['mongodb://:@db:27018/admin'],
  ],
  [
    'an image of one’s own with the standard port',
    { db: { image: 'own', expose: ['3306'] } },
    ['mysql://root:@db:3306/'],
  ],
  [
    'an image of one’s own with the usual health check',
    { db: { image: 'own', healthcheck: { test: ['CMD-SHELL', 'pg_isready -h 127.0.0.1'] } } },
    ['postgresql://postgres:@db:5432/postgres'],
  ],
  [
    'a URL that names a driver and the container',
    {
      api: api({ URL: 'postgresql+asyncpg://ada:p@store:5433/shop' }),
      db: { image: 'own', container_name: 'store' },
    },
    ['postgresql://postgres:@db:5433/postgres', 'postgresql://ada:p@db:5433/shop'],
  ],
  ['a database outside the project', { api: api({ URL: 'mysql://ada:p@db.example.com/shop' }) }, []],
  [
    'services that only resemble a database',
    {
      api: api({ POSTGRES_PASSWORD: 'p', URL: 'postgres://ada:p@pool/shop' }),
      rest: { image: 'postgrest/postgrest' },
      pool: { image: 'edoburu/pgbouncer', expose: ['5432'] },
      browser: { image: 'mongo-express' },
    },
    [],
  ],
])('the databases of a compose file: %s', ([, services, urls]) => {
  expect(databasesIn({ name: 'shop', services })).toEqual(urls);
});

test('the URL of a replica set stands for its first member', () => {
  expect(parseDatabaseUrl('mongodb://ada:p,q@one:27018,two:27019/shop?authSource=admin')).toEqual({
    product: 'mongodb',
    service: 'one',
    port: 27018,
    user: 'ada',
    password: 'p,q',
    database: 'admin',
  });
});

test('any account survives being written as a URL', async () => {
  await fc.assert(
    fc.property(fc.string(), fc.string(), (user, password) => {
      const url = {
        product: 'mysql',
        service: 'my_db',
        port: 3307,
        user,
        password,
        database: 'shop',
      } as const;
      expect(parseDatabaseUrl(printDatabaseUrl(url))).toEqual(url);
    }),
  );
});
