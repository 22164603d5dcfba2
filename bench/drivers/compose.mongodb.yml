# SERVER is the directory in which MongoDB is installed on this machine.
services:
  api:
    extends: { file: compose.api.yml, service: api }
    environment: { STACK: mongodb, DATABASE_URL: 'mongodb://db/shop?directConnection=true' }
    depends_on: { db: { condition: service_healthy } }
  db:
    image: debian:bookworm-slim
    command: ${SERVER}/bin/mongod --dbpath /var/tmp --bind_ip_all --replSet shop --quiet
    volumes: ['${SERVER}:${SERVER}:ro', /var/tmp]
    healthcheck: { test: 'bash -c ": < /dev/tcp/127.0.0.1/27017"', interval: 3s, retries: 100 }
