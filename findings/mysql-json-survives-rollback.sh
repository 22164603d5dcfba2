#!/usr/bin/env bash
# In MySQL 9.6.0, ROLLBACK does not undo a JSON_SET on a large document if the primary key of its row was changed
# earlier, even by a transaction that has long been committed. One session with the default settings is enough.
#
# Such a partial update is also visible to other sessions before it commits, if they find the row with a condition that
# is pushed down to an index. The writer is a prepared XA transaction here, only so that it stays open without a client.
set -euo pipefail
folder=$(mktemp -d)
pid=
trap 'kill -9 $pid 2> /dev/null || true; wait 2> /dev/null; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels mysql-{server,client}=9.6.0 > /dev/null ||
  { echo 'The packages could not be installed.' >&2 && exit 2; }
server=(packages/bin/mysqld --no-defaults --user="$(id -un)" --datadir="$folder/data")
sql() { timeout 30 packages/bin/mysql --no-defaults -N -u root -S "$folder/socket" -e "$1"; }
"${server[@]}" --initialize-insecure 2> log
"${server[@]}" --skip-networking --mysqlx=OFF --socket="$folder/socket" 2> log &
pid=$!
SECONDS=0
until sql 'create database app' 2> /dev/null; do sleep 0.3 && ((SECONDS < 120)) || { cat log >&2 && exit 2; }; done

sql "use app;
  create table accounts (id int primary key, document json);
  set @document = json_object('balance', 1, 'rest', repeat('.', 9000));
  insert into accounts values (1, @document), (2, @document);
  update accounts set id = 3 where id = 2;
  begin;
  update accounts set document = json_set(document, '$.balance', 8);
  rollback;
  select concat('account ', id, ' has ', document->'$.balance') from accounts order by id" | tee output
sql "use app;
  create table others (id int primary key, code int, document json, key (code));
  insert into others values (1, 1, json_object('balance', 1, 'rest', repeat('.', 9000)));
  xa start 'open'; update others set document = json_set(document, '$.balance', 8); xa end 'open'; xa prepare 'open'"
for pushdown in off on; do
  sql "set optimizer_switch = 'index_condition_pushdown=$pushdown';
    select concat('pushdown $pushdown: ', document->'$.balance') from app.others force index (code) where code < 5"
done | tee -a output
diff output - << 'EXPECTED'
account 1 has 1
account 3 has 8
pushdown off: 1
pushdown on: 8
EXPECTED
