#!/usr/bin/env bash
# PostgreSQL 18.6 can return the same value of a sequence twice, although the transaction that first received it had
# committed. The manual advises committing before a value is used outside the database, but that is not enough.
#
# A call of nextval writes a WAL record only once for every 32 values. If another transaction wrote that record and is
# still open, the transaction that takes the next value has written no WAL, so its commit waits for no flush. A crash then
# loses the record, and the sequence goes back. The script lengthens wal_writer_delay only to make the window easy to hit.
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
export PATH=$folder/packages/bin:$PATH PGHOST=127.0.0.1 PGPORT=26419 PGUSER=test PGDATABASE=postgres
"${as[@]}" initdb -D data -U test -A trust --no-sync > /dev/null

start() {
  "${as[@]}" postgres -D data -p "$PGPORT" -h 127.0.0.1 -k '' -c wal_writer_delay=10s -c bgwriter_delay=10s >> log 2>&1 &
  timeout 60 sh -c 'until pg_isready; do sleep 0.5; done' > /dev/null || { cat log >&2 && exit 2; }
}

start
psql -qc 'create extension dblink' -c 'create sequence ids' -c checkpoint
{
  # The transaction on the dblink connection is still open when the server stops without a checkpoint.
  psql -qAt << SQL | grep '^the'
select dblink_connect('host=$PGHOST port=$PGPORT user=test dbname=postgres');
select dblink_exec('begin');
select 'the open transaction received ' || n from dblink('select nextval(''ids'')') as t(n int);
select 'the committed transaction received ' || nextval('ids');
\! kill -QUIT $(head -1 data/postmaster.pid); sleep 1
SQL
} > output
wait
start
psql -qAtc "select 'after the crash: ' || nextval('ids') || ', ' || nextval('ids')" >> output
cat output
diff output - << 'EXPECTED'
the open transaction received 1
the committed transaction received 2
after the crash: 1, 2
EXPECTED
