#!/usr/bin/env bash
# InnoDB writes each page to a doublewrite file before it overwrites the page in place, so that one copy is always
# intact. With the flush method O_DIRECT, which is the default of MySQL 9.6.0 on Linux, the server never syncs that file,
# although it does sync the data files. O_DIRECT bypasses only the page cache, so a disk with a volatile write cache may
# store the two copies in either order. With the flush method fsync, the server syncs the doublewrite file too.
set -euo pipefail
folder=$(mktemp -d)
pid= tracer=
trap 'kill -9 $pid $tracer 2> /dev/null || true; wait 2> /dev/null; rm -rf "$folder"' EXIT
cd "$folder"
install() {
  micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels mysql-{server,client}=9.6.0 > /dev/null &&
    apt-get -o APT::Sandbox::User=root download -qq strace=6.1-0.1 libunwind8 &&
    for package in ./*.deb; do dpkg -x "$package" . || return; done
}
install || { echo 'The packages could not be installed.' >&2 && exit 2; }
within_a_minute() {
  for _ in {1..300}; do "$@" > /dev/null 2>&1 && return; sleep 0.2; done
  echo "Timed out: $*" >&2
  exit 2
}
server=(packages/bin/mysqld --no-defaults --user="$(id -un)" --datadir="$folder/data")
sql() { packages/bin/mysql --no-defaults -N -u root -S "$folder/socket" -e "$1"; }
"${server[@]}" --initialize-insecure 2> log

# Runs a server with these options, makes it write a table's pages, and says which files it wrote and synced.
observe() {
  "${server[@]}" --skip-networking --mysqlx=OFF --socket="$folder/socket" --innodb-use-native-aio=OFF "$@" 2> log &
  pid=$!
  within_a_minute sql 'select 1'
  sql 'create database if not exists shop; create table if not exists shop.orders (id serial)'
  echo "flush method $(sql 'select @@innodb_flush_method'):"
  rm -f attached
  LD_LIBRARY_PATH=usr/lib/x86_64-linux-gnu usr/bin/strace -fy -s 0 -e trace=pwrite64,fsync,fdatasync -o trace -p "$pid" 2> attached &
  tracer=$!
  within_a_minute grep attached attached
  sql 'insert into shop.orders values (), (), (); flush tables shop.orders for export; unlock tables; shutdown'
  wait "$pid" "$tracer"
  for file in orders.ibd .dblwr; do
    grep -q "pwrite64(.*$file>" trace && written=written || written='not written'
    grep -q "sync(.*$file>" trace && synced=synced || synced='not synced'
    echo "  $file was $written and $synced"
  done
}
observe > output
observe --innodb-flush-method=fsync >> output
cat output
diff output - << 'EXPECTED'
flush method O_DIRECT:
  orders.ibd was written and synced
  .dblwr was written and not synced
flush method fsync:
  orders.ibd was written and synced
  .dblwr was written and synced
EXPECTED
