/** The cases of each stack, with a description of how each one uses its library. */
export const STACKS = {
  postgresql: {
    prisma: 'Prisma with its defaults, and a nested write',
    'knex-timeout': 'Knex with `query_timeout`',
    'drizzle-timeout': 'Drizzle with `query_timeout`',
    'typeorm-timeout': 'TypeORM with `query_timeout`',
    'pg-promise-timeout': 'pg-promise with `query_timeout`',
    'kysely-timeout': 'Kysely with `query_timeout`',
    'mikro-orm-timeout': 'MikroORM with `query_timeout`',
    'sequelize-timeout': 'Sequelize with `query_timeout`',
    'postgres-js': 'postgres.js with its defaults',
    knex: 'Knex with its defaults',
    'knex-catch': 'Knex, and a callback that ignores the error of an optional statement',
    'slonik-catch': 'Slonik, and the same callback',
    'kysely-catch': 'Kysely, and the same callback',
    'sequelize-hook': 'Sequelize at the serializable level, and an `afterCommit` hook',
  },
  pgbouncer: {
    'knex-cancel': 'Knex behind PgBouncer, and a timeout with `cancel: true`',
    'postgres-js-cancel': 'postgres.js behind PgBouncer, and `cancel` after a timeout',
  },
  mysql: {
    'typeorm-save': 'TypeORM, and `save` of several entities',
    'knex-all': 'Knex, and `Promise.all` in a transaction',
    'knex-in-turn': 'Knex, and one statement after the other',
  },
  mongodb: {
    mongoose: 'Mongoose, and two calls of `save` on a document that was loaded before the transaction',
    'mongodb-driver': 'The driver of MongoDB, and `withTransaction`',
  },
  mqtt: {
    'mqtt-qos-2': 'mqtt with QoS 2',
    'mqtt-qos-1': 'mqtt with QoS 1',
  },
};

export type Stack = keyof typeof STACKS;

/** Returns the names in a comma-separated list, or all cases of the stack if the list is empty. */
export const casesOf = (stack: Stack, list?: string): readonly string[] =>
  list ? list.split(',') : Object.keys(STACKS[stack]);
