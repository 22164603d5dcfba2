# The service reaches the database only through PgBouncer, which pools by transaction.
services:
  api:
    extends: { file: compose.api.yml, service: api }
    environment: { STACK: pgbouncer, DATABASE_URL: 'postgres://postgres:harmless@pool:6432/postgres' }
    depends_on: [pool]
  pool:
    build:
      # Any small directory will do, because the image copies no files.
      context: ../../docker/products/postgresql
      dockerfile_inline: |
        FROM debian:bookworm-slim
        RUN apt-get update && apt-get install -y --no-install-recommends pgbouncer
    image: labrys-bench/pgbouncer
    user: nobody
    command: pgbouncer /etc/pgbouncer.ini
    volumes: ['./pgbouncer.ini:/etc/pgbouncer.ini:ro']
    expose: [6432]
    depends_on: { db: { condition: service_healthy } }
  db:
    extends: { file: compose.postgresql.yml, service: db }
    environment: { POSTGRES_PASSWORD: harmless }
