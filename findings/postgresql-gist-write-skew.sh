#!/usr/bin/env bash
# PostgreSQL 18.6 allows write skew at the serializable isolation level if the transactions search a GiST index. Two
# transactions each check that a period is not yet booked, and then book it. Both commit if the period lies after all
# existing bookings. One of them is aborted, as it should be, if the period lies between existing bookings or if the
# table has no index. The result does not depend on timing or on any setting.
#
# A GiST search takes a predicate lock on each index page that it visits. If no entry of the root page covers the
# period, the search locks only the root, as the output shows. The first insert then widens an entry of the root, and so
# detects the other transaction's lock. The second insert finds that entry already wide enough, and changes only a leaf
# page, which nobody has locked. PostgreSQL thus sees only one of the two conflicts that form the cycle.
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
export PATH=$folder/packages/bin:$PATH PGHOST=127.0.0.1 PGPORT=26417 PGUSER=test PGDATABASE=postgres
"${as[@]}" initdb -D data -U test -A trust --no-sync > /dev/null
"${as[@]}" postgres -D data -p "$PGPORT" -h 127.0.0.1 -k '' > log 2>&1 &
timeout 60 sh -c 'until pg_isready; do sleep 0.5; done' > /dev/null || { cat log >&2 && exit 2; }
psql -qc 'create extension dblink'

# Usage: book_twice DESCRIPTION PERIOD [STATEMENT]. The second transaction runs on a dblink connection, so that a single
# psql script can interleave the two transactions.
book_twice() {
  echo "$1"
  psql -qAt -v "period=$2" 2>&1 << SQL | sed -n 's/^ERROR: *could not serialize.*/  one transaction was aborted/p; /^  /p' | uniq
create table bookings as select int4range(10 * n, 10 * n + 5) as during from generate_series(1, 5000) n;
${3:-}
analyze bookings;
\set search 'select count(*) from bookings where during && ' :'period' '::int4range'
\set book 'insert into bookings values (' :'period' ')'
select dblink_connect('host=$PGHOST port=$PGPORT user=test dbname=postgres');
begin isolation level serializable;
select dblink_exec('begin isolation level serializable');
select '  the first transaction sees ' || (:search) || ' bookings';
select '  the second transaction sees ' || n || ' bookings' from dblink(:'search') as t(n int);
select '  locked: ' || string_agg(distinct
    case when page is null then 'the table' when page = 0 then 'the root page' else 'a page below the root' end, ', ')
  from pg_locks where mode = 'SIReadLock';
:book;
select dblink_exec(:'book');
commit;
select dblink_exec('commit');
select '  bookings of the period: ' || (:search);
drop table bookings;
SQL
}

index='create index on bookings using gist (during);'
{
  book_twice 'GiST index, after all bookings' '[90000,90005)' "$index"
  book_twice 'GiST index, between two bookings' '[106,109)' "$index"
  book_twice 'no index, after all bookings' '[90000,90005)'
} | tee output
diff output - << 'EXPECTED'
GiST index, after all bookings
  the first transaction sees 0 bookings
  the second transaction sees 0 bookings
  locked: the root page
  bookings of the period: 2
GiST index, between two bookings
  the first transaction sees 0 bookings
  the second transaction sees 0 bookings
  locked: a page below the root, the root page
  one transaction was aborted
  bookings of the period: 1
no index, after all bookings
  the first transaction sees 0 bookings
  the second transaction sees 0 bookings
  locked: the table
  one transaction was aborted
  bookings of the period: 1
EXPECTED
