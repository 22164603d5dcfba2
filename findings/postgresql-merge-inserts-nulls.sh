#!/usr/bin/env bash
# At read committed, a MERGE in PostgreSQL 18.6 can insert a row that is not in its source. If a row that is NOT MATCHED
# BY SOURCE is deleted while the statement waits for it, the statement runs its INSERT action with nulls for all columns
# of the source.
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
export PATH=$folder/packages/bin:$PATH PGHOST=127.0.0.1 PGPORT=26432 PGUSER=test PGDATABASE=postgres
"${as[@]}" initdb -D data -U test -A trust --no-sync > /dev/null
"${as[@]}" postgres -D data -p "$PGPORT" -h 127.0.0.1 -k '' > log 2>&1 &
timeout 60 sh -c 'until pg_isready; do sleep 0.5; done' > /dev/null || { cat log >&2 && exit 2; }
psql -qc 'create extension dblink'

# Usage: race FIRST SECOND. Runs SECOND on a dblink connection, and commits FIRST as soon as SECOND waits for it.
race() {
  timeout 60 psql -qAt -v ON_ERROR_STOP=1 -v "second=$2" > /dev/null << SQL
set client_min_messages = warning;
drop table if exists accounts;
create table accounts (id int, balance int);
insert into accounts values (1, 0), (2, 0);
begin;
$1;
select dblink_connect('other', 'host=$PGHOST port=$PGPORT user=test dbname=postgres');
select dblink_send_query('other', :'second');
do 'begin while not exists (select from pg_locks where not granted) loop perform pg_sleep(0.01); end loop; end';
commit;
select * from dblink_get_result('other') as t(status text);
SQL
  psql -Atc "select string_agg(accounts::text, ' ' order by id) from accounts"
}

psql -qc 'create table given as select 1 as wanted'
race 'delete from accounts where id = 2' 'merge into accounts using given on id = wanted
  when not matched then insert values (wanted, 7)
  when not matched by source then update set balance = -1' | tee output
diff output - << 'EXPECTED'
(1,0) (,7)
EXPECTED
