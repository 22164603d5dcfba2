#!/usr/bin/env bash
# In MariaDB 11.8.9, an update that was rolled back takes effect if ALTER TABLE was copying the table at the time, and the
# table is partitioned. A table without partitions is not affected, and LOCK = SHARED avoids the problem. The update must
# arrive during the copy, which takes about a second.
set -euo pipefail
folder=$(mktemp -d)
pid=
trap 'kill -9 $pid 2> /dev/null || true; wait 2> /dev/null; rm -rf "$folder"' EXIT
cd "$folder"
# Download the programs and their libraries from Debian sid, through the same mirror as this machine.
install() {
  mkdir -p lists/partial
  mirror=$(apt-get indextargets --format '$(REPO_URI)' | grep -v security | sed -n 1p)
  echo "deb ${mirror:?} sid main" > sid.list
  options=(-qq -o APT::Sandbox::User=root -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=
    -o Dir::Etc::SourceList="$folder/sid.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$folder/lists")
  apt-get "${options[@]}" update &&
    apt-get "${options[@]}" download mariadb-{server,client}-core='1:11.8.9*' zlib1g \
      lib{aio1t64,bsd0,c6,crypt1,edit2,gcc-s1,md0,ncurses6,numa1,pcre2-8-0,ssl3t64,stdc++6,systemd0,tinfo6,uring2,zstd1} &&
    for package in ./*.deb; do dpkg -x "$package" . || return; done
}
install || { echo 'The packages could not be installed.' >&2 && exit 2; }
run=("$folder/usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2" --library-path "$folder/usr/lib/x86_64-linux-gnu")
sql() { timeout 60 "${run[@]}" usr/bin/mariadb --no-defaults -S "$folder/socket" --skip-column-names app -e "$1"; }
start() {
  "${run[@]}" usr/sbin/mariadbd --no-defaults --user="$(id -un)" --basedir="$folder/usr" --datadir="$folder/data" \
    --socket="$folder/socket" --skip-networking --skip-grant-tables 2> log &
  pid=$! SECONDS=0
  until sql 'do 1' 2> /dev/null; do sleep 0.3 && ((SECONDS < 60)) || { tail log >&2 && exit 2; }; done
}
mkdir -p data/{mysql,app}
start

try() {
  sql "create or replace table items (id int primary key, state varchar(20)) engine = innodb $2;
    insert into items select seq, 'committed' from seq_1_to_500000"
  sql "alter table items add extra int, algorithm = copy $3" &
  until [ "$(sql "select 1 from information_schema.processlist where state = 'copy to tmp table'")" ]; do
    kill -0 $! || exit 2
  done
  sql "begin; update items set state = 'rolled back' where id = 1; rollback"
  wait $!
  echo "$1: $(sql 'select state from items where id = 1')"
}
{
  try 'no partitions' '' ''
  try 'partitions' 'partition by key (id) partitions 3' ''
  try 'partitions and a lock' 'partition by key (id) partitions 3' ', lock = shared'
} | tee output
diff output - << 'EXPECTED'
no partitions: committed
partitions: rolled back
partitions and a lock: committed
EXPECTED
