# The service that all stacks share. system.ts sets NODE, the directory in which Node.js is installed on this machine.
services:
  api:
    image: debian:bookworm-slim
    command: /node/bin/node /app/server.mjs
    environment: { CASES: '${CASES:-}' }
    volumes: ['${NODE}:/node:ro', '.:/app:ro']
    expose: [8080]
    healthcheck: { test: 'bash -c ": < /dev/tcp/127.0.0.1/8080"', interval: 3s, retries: 100 }
