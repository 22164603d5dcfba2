# SERVER is the directory in which MySQL is installed on this machine. Only the application's account can log in.
services:
  api:
    extends: { file: compose.api.yml, service: api }
    environment: { STACK: mysql, DATABASE_URL: 'mysql://shop:harmless@db/shop' }
    depends_on: { db: { condition: service_healthy } }
  db:
    image: debian:bookworm-slim
    command:
      - bash
      - -c
      - |
        cd /var/tmp && mysqld="${SERVER}/bin/mysqld --no-defaults --user=root --datadir=/var/tmp/data --performance-schema=OFF"
        test -d data || $$mysqld --initialize-insecure --innodb-flush-method=nosync
        echo "CREATE DATABASE IF NOT EXISTS shop; CREATE USER IF NOT EXISTS shop IDENTIFIED BY 'harmless'; GRANT ALL ON shop.* TO shop;" > init.sql
        exec $$mysqld --init-file=/var/tmp/init.sql --mysqlx=OFF --skip-name-resolve --socket=/tmp/socket
    volumes: ['${SERVER}:${SERVER}:ro', /var/tmp]
    healthcheck: { test: 'bash -c "read -n 1 < /dev/tcp/127.0.0.1/3306"', interval: 3s, retries: 100 }
