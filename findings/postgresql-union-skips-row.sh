#!/usr/bin/env bash
# At read committed, an UPDATE in PostgreSQL 18.6 can skip a row if it is joined with a UNION ALL and has to wait for
# another update of that row. The manual says that the condition is evaluated again for the new version of the row, and
# here it still holds. With VALUES instead of UNION ALL, the row is updated.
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
export PATH=$folder/packages/bin:$PATH PGHOST=127.0.0.1 PGPORT=26431 PGUSER=test PGDATABASE=postgres
"${as[@]}" initdb -D data -U test -A trust --no-sync > /dev/null
"${as[@]}" postgres -D data -p "$PGPORT" -h 127.0.0.1 -k '' > log 2>&1 &
timeout 60 sh -c 'until pg_isready; do sleep 0.5; done' > /dev/null || { cat log >&2 && exit 2; }
psql -qc 'create extension dblink'

# Usage: race FIRST SECOND. Runs SECOND on a dblink connection, and commits FIRST as soon as SECOND waits for it.
race() {
  timeout 60 psql -qAt -v ON_ERROR_STOP=1 -v "second=$2" > /dev/null << SQL
set client_min_messages = warning;
drop table if exists accounts;
create table accounts (id int primary key, balance int);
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

for source in 'values (1), (2)' 'select 1 union all select 2'; do
  echo "$source"
  race 'update accounts set balance = balance + 1' \
    "update accounts set balance = balance + 10 from ($source) as given (wanted) where id = wanted"
done | tee output
diff output - << 'EXPECTED'
values (1), (2)
(1,11) (2,11)
select 1 union all select 2
(1,11) (2,1)
EXPECTED
