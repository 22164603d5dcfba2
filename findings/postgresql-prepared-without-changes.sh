#!/usr/bin/env bash
# With two-phase decoding, PostgreSQL 17.4 sends COMMIT PREPARED for a transaction whose PREPARE it has not sent, if that
# transaction only locked a row. A consumer is thus asked to commit a transaction that it does not know. PostgreSQL's own
# subscriber then raises the error "prepared transaction with identifier … does not exist". A transaction that changes a
# row is decoded completely. The result does not depend on timing. The release notes of 17.11 list a fix.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill "$(head -1 "$folder/data/postmaster.pid")" 2> /dev/null || true; wait; rm -rf "$folder"' EXIT
as=()
[ "$(id -u)" = 0 ] && as=(setpriv --reuid=nobody --regid=nogroup --clear-groups env "HOME=$folder")
cd "$folder"
micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels postgresql=17.4 > /dev/null ||
  { echo 'The package could not be installed.' >&2 && exit 2; }
mkdir data
[ "$(id -u)" = 0 ] && chown nobody data && chmod 755 .
export PATH=$folder/packages/bin:$PATH PGHOST=127.0.0.1 PGPORT=26431 PGUSER=test PGDATABASE=postgres
"${as[@]}" initdb -D data -U test -A trust --no-sync > /dev/null
"${as[@]}" postgres -D data -p "$PGPORT" -h 127.0.0.1 -k '' -c wal_level=logical -c max_prepared_transactions=2 > log 2>&1 &
timeout 60 sh -c 'until pg_isready; do sleep 0.5; done' > /dev/null || { cat log >&2 && exit 2; }

psql -qAt << 'SQL' | sed 's/, txid [0-9]*//' | tee output
create table accounts (id int primary key, balance int);
insert into accounts values (1, 10);
select slot_name from pg_create_logical_replication_slot('changes', 'test_decoding', twophase => true) \gset
begin;
update accounts set balance = 20;
prepare transaction 'writes';
commit prepared 'writes';
begin;
select balance from accounts for update \gset
prepare transaction 'locks';
commit prepared 'locks';
select data from pg_logical_slot_get_changes('changes', null, null) where data like '%PREPARE%';
SQL
diff output - << 'EXPECTED'
PREPARE TRANSACTION 'writes'
COMMIT PREPARED 'writes'
COMMIT PREPARED 'locks'
EXPECTED
