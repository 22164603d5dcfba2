#!/usr/bin/env bash
# MySQL 9.6.0 creates a directory for each new database, but does not sync the data directory that contains it. It
# does sync the new directory itself, and the files in it. POSIX therefore allows a power failure to remove the directory
# with all of its tables, after rows have been committed to them. File systems that journal all changes of names in
# order, such as ext4, hide the omission.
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
sql() { packages/bin/mysql --no-defaults -u root -S "$folder/socket" -e "$1"; }
"${server[@]}" --initialize-insecure 2> log
"${server[@]}" --skip-networking --mysqlx=OFF --socket="$folder/socket" 2> log &
pid=$!
within_a_minute sql 'select 1'

LD_LIBRARY_PATH=usr/lib/x86_64-linux-gnu usr/bin/strace -fy -e trace=fsync,fdatasync,sync,syncfs -o trace -p "$pid" 2> attached &
tracer=$!
within_a_minute grep attached attached
sql 'create database shop; create table shop.orders (id int primary key); insert into shop.orders values (1)'
sleep 3
kill "$tracer"
wait "$tracer" || true
for path in data/shop/orders.ibd data/shop data; do
  grep -qE "<$folder/$path>| sync(fs)?\(" trace && echo "$path was synced" || echo "$path was not synced"
done | tee output
diff output - << 'EXPECTED'
data/shop/orders.ibd was synced
data/shop was synced
data was not synced
EXPECTED
