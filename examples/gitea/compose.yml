# Two instances of Gitea that share PostgreSQL and a volume of repositories. GITEA is the directory of an installation
# from conda-forge, so that the example does not need an image registry.
x-gitea: &gitea
  image: debian:bookworm-slim
  user: nobody
  environment: { HOME: /tmp, GITEA_WORK_DIR: /tmp/gitea, PATH: '${GITEA:?}/bin:/usr/bin:/bin' }
  command: sh -c 'mkdir -p /tmp/gitea/custom/conf && cp -n /app.ini /tmp/gitea/custom/conf; exec gitea web'
  volumes: ['${GITEA:?}:${GITEA:?}:ro', './app.ini:/app.ini:ro', 'repositories:/var/tmp']
  expose: [3000]
  healthcheck: { test: 'bash -c ": < /dev/tcp/127.0.0.1/3000"', interval: 3s, retries: 100 }

services:
  one:
    <<: *gitea
    depends_on: { db: { condition: service_healthy } }
  two:
    <<: *gitea
    # The first instance creates the tables.
    depends_on: { one: { condition: service_healthy } }
  db:
    build: ../../docker/products/postgresql
    user: postgres
    command:
      - sh
      - -c
      - |
        cd /var/lib/postgresql && PATH=$$(echo /usr/lib/postgresql/*/bin):$$PATH
        test -d data || { initdb --no-sync -E UTF8 data && echo 'host all all all trust' >> data/pg_hba.conf; }
        exec postgres -D data -h '*'
    volumes: [/var/lib/postgresql]
    expose: [5432]
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 3s, retries: 100 }

volumes:
  repositories:
