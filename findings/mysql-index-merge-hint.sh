#!/usr/bin/env bash
# In MySQL 9.6.0, a query with the hint INDEX_MERGE can find no rows after an ALTER TABLE, although some rows match. The
# script disables the automatic update of the table's statistics, so that its result does not depend on timing.
set -euo pipefail
folder=$(mktemp -d)
pid=
trap 'kill -9 $pid 2> /dev/null || true; wait 2> /dev/null; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels mysql-{server,client}=9.6.0 > /dev/null ||
  { echo 'The packages could not be installed.' >&2 && exit 2; }
server=(packages/bin/mysqld --no-defaults --user="$(id -un)" --datadir="$folder/data")
sql() { timeout 30 packages/bin/mysql --no-defaults -N --comments -u root -S "$folder/socket" -e "$1"; }
"${server[@]}" --initialize-insecure 2> log
"${server[@]}" --skip-networking --mysqlx=OFF --socket="$folder/socket" 2> log &
pid=$!
SECONDS=0
until sql 'create database app' 2> /dev/null; do sleep 0.3 && ((SECONDS < 120)) || { cat log >&2 && exit 2; }; done

sql "use app;
  create table items (id int primary key, a int, b int, c int, key (a), key (b)) stats_auto_recalc = 0;
  insert into items values (1, 1, 1, 0), (2, 2, 2, 0), (3, 1, 3, 0), (4, 4, 2, 0);
  alter table items modify c int"
{
  echo "without the hint: $(sql 'use app; select * from items where a = 1 or b = 2' | wc -l) rows"
  echo "with the hint: $(sql 'use app; select /*+ INDEX_MERGE(items) */ * from items where a = 1 or b = 2' | wc -l) rows"
} | tee output
diff output - << 'EXPECTED'
without the hint: 4 rows
with the hint: 0 rows
EXPECTED
