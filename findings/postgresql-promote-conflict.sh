#!/usr/bin/env bash
# In PostgreSQL 18.6, SELECT pg_promote() can conflict with the very recovery that it waits for. The statement holds a
# snapshot. If the standby has yet to replay a vacuum, the promotion is delayed by max_standby_streaming_delay or
# max_standby_archive_delay, which are 30 s by default. The statement then fails with a recovery conflict, but the standby is
# promoted all the same. pg_promote(wait => false) does not fail. The script pauses the replay to make the standbys lag.
set -euo pipefail
folder=$(mktemp -d)
trap 'for one in "$folder"/data/*/; do "${as[@]}" pg_ctl stop -s -m immediate -D "$one" || true; done; rm -rf "$folder"' EXIT
as=()
[ "$(id -u)" = 0 ] && as=(setpriv --reuid=nobody --regid=nogroup --clear-groups env "HOME=$folder")
cd "$folder"
micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels postgresql=18.6 > /dev/null ||
  { echo 'The package could not be installed.' >&2 && exit 2; }
mkdir data
[ "$(id -u)" = 0 ] && chown nobody data && chmod 755 .
export PATH=$folder/packages/bin:$PATH PGHOST=127.0.0.1 PGPORT=26430 PGUSER=test PGDATABASE=postgres
start() { "${as[@]}" pg_ctl start -s -D "data/$1" -l "data/$1.log" -o "-p $1 -h 127.0.0.1 -k ''"; }
await() { timeout 30 sh -c 'until [ "$(psql -Atp "$0" -c "$1")" = t ]; do sleep 0.1; done' "$@"; }
"${as[@]}" initdb -D data/26430 -U test -A trust --no-sync > /dev/null
printf 'max_standby_%s_delay = 3s\n' streaming archive >> data/26430/postgresql.conf
start 26430
psql -qc 'create table items as select generate_series(1, 100) as id'

# Usage: promote PORT WAIT
promote() {
  "${as[@]}" pg_basebackup -c fast -R --no-sync -D "data/$1"
  start "$1"
  psql -p "$1" -c 'select pg_wal_replay_pause()' > /dev/null
  await "$1" "select pg_get_wal_replay_pause_state() = 'paused'"
  psql -q -c 'update items set id = -id' -c 'vacuum items' -c 'insert into items values (0)'
  await "$1" "select pg_last_wal_receive_lsn() >= '$(psql -Atc 'select pg_current_wal_flush_lsn()')'"
  echo "wait => $2: $(psql -Atp "$1" -c "select pg_promote(wait => $2)" 2>&1 | sed -n 1p)"
  await "$1" 'select not pg_is_in_recovery()'
  echo promoted
}
{ promote 26431 true; promote 26432 false; } | tee output
diff output - << 'EXPECTED'
wait => true: ERROR:  canceling statement due to conflict with recovery
promoted
wait => false: t
promoted
EXPECTED
