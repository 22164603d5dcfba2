#!/usr/bin/env bash
# If a MERGE in PostgreSQL 18.6 moves a row to another partition, the row is missing from the transition tables of an
# UPDATE trigger, so an audit log misses the change. An UPDATE with the same effect reports the row.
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
export PATH=$folder/packages/bin:$PATH PGHOST=127.0.0.1 PGPORT=26433 PGUSER=test PGDATABASE=postgres
"${as[@]}" initdb -D data -U test -A trust --no-sync > /dev/null
"${as[@]}" postgres -D data -p "$PGPORT" -h 127.0.0.1 -k '' > log 2>&1 &
timeout 60 sh -c 'until pg_isready; do sleep 0.5; done' > /dev/null || { cat log >&2 && exit 2; }

psql -qAt << 'SQL' | tee output
create table items (id int) partition by list (id);
create table one partition of items for values in (1);
create table others partition of items default;
insert into items values (1);
create table audit (line text);
create function log() returns trigger language plpgsql as $$ begin
  insert into audit select format('%s old and %s new rows', (select count(*) from gone), (select count(*) from come));
  return null;
end $$;
create trigger log after update on items referencing old table gone new table come execute function log();
update items set id = 2;
delete from audit returning 'UPDATE: ' || line;
merge into items using (values (2)) as given (wanted) on id = wanted when matched then update set id = 1;
delete from audit returning 'MERGE: ' || line;
select 'the id is ' || id from items;
SQL
diff output - << 'EXPECTED'
UPDATE: 1 old and 1 new rows
MERGE: 0 old and 0 new rows
the id is 1
EXPECTED
