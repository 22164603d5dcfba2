/**
 * The module `labrys/sql`. Given a driver and eight SQL statements for a database, it provides clients for all
 * workloads.
 */
export { ballastOption } from '../stored-data/ballast.ts';
export * from './sql-ballast.ts';
export * from './sql-clients.ts';
export type { Access, FormContext, SqlDialect, Statement } from './sql-forms.ts';
export * from './sql-session.ts';
export * from './sql-variations.ts';
