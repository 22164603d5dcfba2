#!/usr/bin/env bash
# PostgreSQL 18.6 allows write skew at the serializable isolation level if the transactions read a range of row
# addresses (a TID range scan). Two transactions each see that nobody has made a booking, and then make one. With a
# sequential scan, one of them is aborted.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill "$(head -1 "$folder/data/postmaster.pid")" 2> /dev/null || true; wait; rm -rf "$folder"' EXIT
as=()
[ "$(id -u)" = 0 ] && as=(setpriv --reuid=nobody --regid=nogroup --clear-groups env "HOME=$folder")
cd "$folder"
micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels postgresql=18.6 > /dev/null ||
  { echo 'The package could not be installed.' >&2 && exit 2; }
mkdir data
[ "$(id -u)" = 0 ] && chown nobody data && chmod 755 .
export PATH=$folder/packages/bin:$PATH PGHOST=127.0.0.1 PGPORT=26434 PGUSER=test PGDATABASE=postgres
"${as[@]}" initdb -D data -U test -A trust --no-sync > /dev/null
"${as[@]}" postgres -D data -p "$PGPORT" -h 127.0.0.1 -k '' > log 2>&1 &
timeout 60 sh -c 'until pg_isready; do sleep 0.5; done' > /dev/null || { cat log >&2 && exit 2; }
psql -qc 'create extension dblink'

for tidscan in off on; do
  psql -qAt > /dev/null 2>&1 << SQL
drop table if exists bookings;
create table bookings as select false as booked;
\set start 'begin isolation level serializable; set local enable_tidscan = $tidscan'
\set book 'insert into bookings select true from bookings where ctid < ''(1,0)'' having not bool_or(booked)'
select dblink_connect('host=$PGHOST port=$PGPORT user=test dbname=postgres');
:start;
select dblink_exec(:'start');
:book;
select dblink_exec(:'book');
commit;
select dblink_exec('commit');
SQL
  echo "bookings with enable_tidscan = $tidscan: $(psql -Atc 'select count(*) from bookings where booked')"
done | tee output
diff output - << 'EXPECTED'
bookings with enable_tidscan = off: 1
bookings with enable_tidscan = on: 2
EXPECTED
