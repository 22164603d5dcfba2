#!/usr/bin/env bash
# In MariaDB 10.11.19, a locking read or an update at read committed can miss a row that exists, and that matches its
# condition, at all times. It searches an index that includes a column which another transaction changes twice. The
# statement waits for the entry of the first change, the second change moves the entry to a place that the search has
# passed, and the search goes on from where it was. A search of the primary key finds the row.
set -euo pipefail
folder=$(mktemp -d)
pid=
trap 'kill -9 $pid 2> /dev/null || true; wait 2> /dev/null; rm -rf "$folder"' EXIT
cd "$folder"
apt-get -o APT::Sandbox::User=root download -qq 'mariadb-server-core=1:10.11.19-*' \
  'mariadb-client-core=1:10.11.19-*' libmariadb3 libaio1 libnuma1 liburing2 \
  libncurses6 libedit2 libbsd0 || exit 2
for package in ./*.deb; do dpkg -x "$package" .; done
export LD_LIBRARY_PATH=$folder/usr/lib/x86_64-linux-gnu:$folder/lib/x86_64-linux-gnu PATH=$folder/usr/bin:$PATH
sql() { timeout 30 mariadb --no-defaults -N -u root -S "$folder/socket" -e "$1"; }
options=(--no-defaults --basedir="$folder/usr" --datadir="$folder/data")
mariadb-install-db "${options[@]}" --auth-root-authentication-method=normal --skip-test-db > log
usr/sbin/mariadbd "${options[@]}" --user="$(id -un)" --skip-networking --socket="$folder/socket" 2> log &
pid=$!
SECONDS=0
until sql 'create database app' 2> /dev/null; do sleep 0.3 && ((SECONDS < 120)) || { cat log >&2 && exit 2; }; done

sql 'use app; create table items (id int primary key, stock int, key with_stock (id, stock))'
waiting='select count(*) from information_schema.global_status where variable_name = "innodb_row_lock_current_waits" and variable_value > 0'
# Runs a statement while another transaction lowers the stock once before it, and once while it waits.
during_changes() {
  rm -f first
  sql 'use app; replace into items values (1, 10)'
  {
    printf '%s\n' 'begin; update app.items set stock = 9 where id = 1;' 'system touch first'
    until [ -e first ] && [ "$(sql "$waiting")" = 1 ]; do sleep 0.1 && ((SECONDS < 240)) || exit 2; done
    echo 'update app.items set stock = 8 where id = 1; commit;'
  } | timeout 30 mariadb --no-defaults -u root -S "$folder/socket" &
  until [ -e first ]; do sleep 0.1 && ((SECONDS < 240)) || exit 2; done
  sql "use app; set session transaction isolation level read committed; $1"
  wait $!
}
for index in primary with_stock; do
  table="items force index ($index)"
  echo "$index: the read found $(during_changes "select count(*) from $table where id in (1, 2) for update") rows"
  echo "$index: the update changed $(during_changes "update $table set stock = 0 where id in (1, 2); select row_count()") rows"
done | tee output
diff output - << 'EXPECTED'
primary: the read found 1 rows
primary: the update changed 1 rows
with_stock: the read found 0 rows
with_stock: the update changed 0 rows
EXPECTED
