#!/usr/bin/env bash
# In MariaDB 10.11.19, a query that uses the index of a virtual column and sorts its result can miss rows, if another
# transaction has changed one of them. Without ORDER BY, the query finds all rows. The other transaction is a prepared
# XA transaction here, only so that it can stay open without a second client.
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

sql "use app;
  create table items (id int primary key, amount int, note text, doubled int as (amount * 2), key (doubled));
  insert into items (id, amount) values (1, 1), (2, 2), (3, 3);
  xa start 'other'; update items set amount = 6 where id = 1; xa end 'other'; xa prepare 'other'"
search='select * from app.items force index (doubled) where doubled < 7'
{
  echo "unsorted: $(sql "$search" | wc -l) rows"
  echo "sorted: $(sql "$search order by amount" | wc -l) rows"
} | tee output
diff output - << 'EXPECTED'
unsorted: 3 rows
sorted: 0 rows
EXPECTED
