export type DatabaseProduct = 'postgresql' | 'mysql' | 'mongodb';

/** The parts of a URL such as `postgresql://user:password@db:5432/shop`. Parts that the URL lacks are empty. */
export interface DatabaseUrl {
  readonly product: DatabaseProduct;
  /** The host of the URL, which is the name of a service or a node. */
  readonly service: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  readonly database: string;
}

export const STANDARD_PORTS: Readonly<Record<DatabaseProduct, number>> = {
  postgresql: 5432,
  mysql: 3306,
  mongodb: 27017,
};

const SCHEMES: ReadonlyMap<string, DatabaseProduct> = new Map([
  ['postgres', 'postgresql'],
  ['postgresql', 'postgresql'],
  ['mysql', 'mysql'],
  ['mariadb', 'mysql'],
  ['mongodb', 'mongodb'],
]);

/**
 * Parses the URL of a database, or returns undefined if the text is not one. The scheme may name a driver, as in
 * `postgresql+asyncpg:` or `jdbc:mysql:`. Of a list of hosts, only the first is used.
 */
export function parseDatabaseUrl(text: string): DatabaseUrl | undefined {
  const url = URL.parse(text.replace(/^jdbc:/, '').replace(/,[^@/]*(?=\/|$)/, ''));
  const product = SCHEMES.get(url?.protocol.split(/[+:]/)[0] ?? '');
  if (!url?.hostname || product === undefined) return undefined;
  const { hostname, port, username, password, pathname, searchParams } = url;
  try {
    return {
      product,
      service: hostname,
      port: Number(port) || STANDARD_PORTS[product],
      user: decodeURIComponent(username) || (searchParams.get('user') ?? ''),
      password: decodeURIComponent(password) || (searchParams.get('password') ?? ''),
      database: searchParams.get('authSource') ?? decodeURIComponent(pathname.slice(1)),
    };
  } catch {
    return undefined;
  }
}

export function printDatabaseUrl({ product, service, port, user, password, database }: DatabaseUrl): string {
  const account = [user, password].map(encodeURIComponent).join(':');
  return `${product}://${account}@${service}:${port}/${encodeURIComponent(database)}`;
}
