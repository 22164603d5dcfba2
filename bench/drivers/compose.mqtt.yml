# Mosquitto, with a subscriber in the same container that writes to a shared volume.
services:
  api:
    extends: { file: compose.api.yml, service: api }
    environment: { STACK: mqtt }
    depends_on: { db: { condition: service_healthy } }
    volumes: ['delivered:/var/tmp']
  db:
    build:
      dockerfile_inline: |
        FROM debian:bookworm-slim
        RUN apt-get update && apt-get install -y --no-install-recommends mosquitto mosquitto-clients
      context: ../../examples/compose
    command:
      - bash
      - -c
      - |
        printf 'listener 1883\nallow_anonymous true\nmax_queued_messages 0\n' > /tmp/conf
        mosquitto -c /tmp/conf & sleep 1
        exec mosquitto_sub -t orders -q 1 >> /var/tmp/delivered
    volumes: ['delivered:/var/tmp']
    healthcheck: { test: 'test -e /var/tmp/delivered', interval: 3s, retries: 100 }
volumes:
  delivered:
