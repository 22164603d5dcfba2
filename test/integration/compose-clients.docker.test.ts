/**
 * Tests each built-in client against a Compose file that defines one server with a user account. The Redis client is
 * tested in compose.docker.test.ts.
 */
import { existsSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { debianImage } from '../../docker/shared/install/debian-image.ts';
import { commandPath } from '../../harness/index.ts';
import type { Engine } from '../../harness/provision/docker/engine/engine.ts';
import { ensureImage } from '../../harness/provision/docker/image/image.ts';
import {
  findTestEnvironment,
  whyNoCompose,
} from '../../harness/provision/docker/testing/test-environment.ts';
import { labrysInProcess, scratch, unless } from './labrys.ts';

const { engine } = await findTestEnvironment();
const missing = await whyNoCompose(engine);

/** Returns a Compose service definition that uses the image of one of the systems that ship with Labrys. */
async function withImageOf(product: string): Promise<object> {
  const request = debianImage(product, join(import.meta.dirname, '../../docker/products', product));
  await ensureImage((engine as Engine).docker, request, () => {}, AbortSignal.timeout(600_000));
  return { image: request.image };
}

/**
 * Returns a service definition that mounts a program installed on this machine. The program must come from conda-forge,
 * so that it needs no libraries from the image.
 */
function withInstalled(program: string): object | undefined {
  const path = commandPath(program);
  const prefix = path && join(realpathSync(path), '../..');
  if (prefix === undefined || !existsSync(join(prefix, 'conda-meta'))) return undefined;
  return { image: 'debian:bookworm-slim', volumes: [`${prefix}:/opt/product:ro`] };
}

const servers = [
  {
    client: 'postgresql',
    product: 'postgresql',
    user: 'postgres',
    environment: { POSTGRES_USER: 'app', POSTGRES_PASSWORD: 'secret', POSTGRES_DB: 'postgres' },
    script: `cd /usr/lib/postgresql/*/bin
      echo secret > /tmp/password
      ./initdb --no-sync -D /tmp/data -U app --pwfile /tmp/password
      echo host all all all scram-sha-256 > /tmp/data/pg_hba.conf
      exec ./postgres -D /tmp/data -h '*'`,
  },
  {
    client: 'etcd',
    product: 'etcd',
    script: 'exec etcd --listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://db:2379',
  },
  {
    client: 'mysql',
    program: 'mysqld',
    environment: { MYSQL_ROOT_PASSWORD: 'secret' },
    script: `set -- /opt/product/bin/mysqld --user root --datadir /data --innodb-redo-log-capacity 16M
      "$$@" --initialize-insecure
      printf "CREATE USER root@'%%' IDENTIFIED BY 'secret';\\nGRANT ALL ON *.* TO root@'%%';" > /init.sql
      exec "$$@" --init-file /init.sql`,
  },
  {
    client: 'mongodb',
    program: 'mongod',
    script: 'exec /opt/product/bin/mongod --bind_ip_all --dbpath /tmp',
  },
  {
    client: 's3',
    program: 'garage',
    environment: {
      AWS_ACCESS_KEY_ID: `GK${'1'.repeat(24)}`,
      AWS_SECRET_ACCESS_KEY: '2'.repeat(64),
      GARAGE_RPC_SECRET: '3'.repeat(64),
    },
    script: `PATH=/opt/product/bin:$$PATH
      printf 'metadata_dir = "/meta"\\ndata_dir = "/data"\\nreplication_factor = 1\\nrpc_bind_addr = "127.0.0.1:3901"\\n' > /etc/garage.toml
      printf '[s3_api]\\ns3_region = "us-east-1"\\napi_bind_addr = "0.0.0.0:9000"\\n' >> /etc/garage.toml
      garage server &
      until garage layout assign -z one -c 1G $$(garage node id -q | cut -c 1-16); do sleep 0.2; done
      garage layout apply --version 1
      garage key import --yes $$AWS_ACCESS_KEY_ID $$AWS_SECRET_ACCESS_KEY
      garage key allow --create-bucket $$AWS_ACCESS_KEY_ID
      wait`,
  },
];

describe.skipIf(missing)(unless(missing, 'an included client on a compose file'), () => {
  for (const { client, product, program, script, ...settings } of servers) {
    const installed = program === undefined ? undefined : withInstalled(program);
    const lacks = program && !installed ? `there is no ${program} from conda-forge` : undefined;
    test.skipIf(lacks)(
      unless(lacks, `${client} logs in, writes and reads`),
      // MySQL takes as long to create its data directory as the other tests take together.
      { timeout: 900_000, tags: client === 'mysql' ? ['exhaustive'] : [] },
      async () => {
        using folder = scratch();
        const source = product === undefined ? installed : await withImageOf(product);
        const db = { ...source, ...settings, init: true, command: ['sh', '-ec', script] };
        const file = join(folder.path, 'compose.yml');
        writeFileSync(file, JSON.stringify({ services: { db } }));
        const words = `--client ${client} -w set --nemesis none --time 2s --rate 100 --deadline 30s`.split(
          ' ',
        );
        const run = await labrysInProcess('test', file, ...words, '--results', join(folder.path, 'results'));
        expect(run.code, run.stdout + run.stderr).toBe(0);
      },
    );
  }
});
