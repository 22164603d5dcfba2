x-redis: &redis
  build: ../../docker/products/redis
  restart: always

services:
  primary:
    <<: *redis
    command: redis-server --dir /data --appendonly yes --appendfsync always --repl-diskless-sync-delay 0 --requirepass ${PASSWORD:-secret}
    ports: ['127.0.0.1::6379']
    volumes: ['data:/data']
  replica:
    <<: *redis
    command: redis-server --replicaof primary 6379 --masterauth ${PASSWORD:-secret} --requirepass ${PASSWORD:-secret}
    depends_on: [primary]

volumes:
  data:
