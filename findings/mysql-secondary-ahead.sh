#!/usr/bin/env bash
# Two MySQL 9.6.0 servers form a replication group with the strictest `group_replication_consistency`. There is no fault.
# While an update is committing, a read at the secondary returns the new value, and a later read at the primary returns
# the old one. A read waits for the transactions that its server has received from others, but apparently not for those
# that the server itself is still committing. The script delays the primary's commits, which makes this easy to see.
set -euo pipefail
folder=$(mktemp -d)
declare -A pid
trap 'kill -9 "${pid[@]}" 2> /dev/null || true; wait 2> /dev/null; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels mysql-server=9.6.0 mysql-client=9.6.0 > /dev/null || exit 2
mysqld=("$folder/packages/bin/mysqld" --no-defaults --user="$(id -un)" --innodb-redo-log-capacity=16M)
sql() { timeout 120 packages/bin/mysql --no-defaults -N -u root -S "$folder/$1/socket" -e "$2"; }
within_a_minute() {
  for _ in {1..120}; do "$@" > /dev/null 2>&1 && return; sleep 0.5; done
  echo "Timed out: $*" >&2
  exit 2
}
start() {
  "${mysqld[@]}" --datadir="$folder/$1" --socket=socket --bind-address=127.0.0.1 --report-host=127.0.0.1 --port="1330$1" \
    --mysqlx=OFF --server-id="$1" --gtid-mode=ON --enforce-gtid-consistency=ON --plugin-load-add=group_replication.so \
    --group-replication-group-name=aaaaaaaa-0000-11ee-8000-000000000001 --group-replication-local-address="127.0.0.1:1331$1" \
    --group-replication-group-seeds=127.0.0.1:13311,127.0.0.1:13312 \
    --group-replication-consistency=BEFORE_AND_AFTER --group-replication-start-on-boot=OFF >> "log$1" 2>&1 &
  pid[$1]=$!
  within_a_minute sql "$1" 'SELECT 1'
}
has_members() { [ "$(sql 1 "SELECT count(*) FROM performance_schema.replication_group_members WHERE member_state = 'ONLINE'")" = "$1" ]; }

"${mysqld[@]}" --initialize-insecure --datadir="$folder/1" 2> log1
rm 1/auto.cnf
cp -r 1 2
for server in 1 2; do
  start $server
  sql $server "CHANGE REPLICATION SOURCE TO SOURCE_USER = 'root' FOR CHANNEL 'group_replication_recovery'"
done
sql 1 'SET GLOBAL group_replication_bootstrap_group = ON; START GROUP_REPLICATION'
sql 2 'START GROUP_REPLICATION'
within_a_minute has_members 2
sql 1 "CREATE DATABASE test; CREATE TABLE test.t (id int PRIMARY KEY, value text); INSERT INTO test.t VALUES (1, 'old')"
read_row() { sql "$1" 'SELECT value, @@group_replication_consistency FROM test.t' | tr '\t' ' '; }

sql 1 'SET GLOBAL binlog_group_commit_sync_delay = 1000000'
sql 1 "UPDATE test.t SET value = 'new'" &
update=$!
for _ in {1..500}; do seen=$(read_row 2); [[ $seen == old* ]] || break; done
echo "first, at the secondary: $seen" > output
echo "then, at the primary: $(read_row 1)" >> output
wait $update
echo "after the update has returned: $(read_row 1)" >> output
cat output
diff output - << EOF
first, at the secondary: new BEFORE_AND_AFTER
then, at the primary: old BEFORE_AND_AFTER
after the update has returned: new BEFORE_AND_AFTER
EOF
