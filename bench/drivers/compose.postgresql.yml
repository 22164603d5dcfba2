# The database requires a password, which Labrys finds in the URL.
services:
  api:
    extends: { file: compose.api.yml, service: api }
    environment: { STACK: postgresql, DATABASE_URL: 'postgres://postgres:harmless@db/postgres' }
    depends_on: { db: { condition: service_healthy } }
  db:
    build: ../../docker/products/postgresql
    user: postgres
    command:
      - bash
      - -c
      - |
        cd /var/lib/postgresql && PATH=$$(echo /usr/lib/postgresql/*/bin):$$PATH
        test -d data || { initdb --no-sync --pwfile <(echo harmless) data && echo 'host all all all scram-sha-256' >> data/pg_hba.conf; }
        exec postgres -D data -h '*' -c max_connections=300
    volumes: [/var/lib/postgresql]
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 3s, retries: 100 }
