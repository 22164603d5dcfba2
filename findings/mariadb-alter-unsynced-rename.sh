#!/usr/bin/env bash
# MariaDB 11.8.9 acknowledges ALTER TABLE without syncing the directory in which it has renamed the table's new definition
# (its .frm file). InnoDB's half of the change is durable, so if a power failure undoes the rename, as POSIX allows, the
# table can no longer be read. This script traces the server, kills it, and undoes the rename by hand.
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
    apt-get "${options[@]}" download mariadb-{server,client}-core='1:11.8.9*' strace zlib1g \
      lib{aio1t64,bsd0,c6,crypt1,edit2,gcc-s1,md0,ncurses6,numa1,pcre2-8-0,ssl3t64,stdc++6,systemd0,tinfo6,uring2,unwind8,lzma5,selinux1,dw1t64,elf1t64,bz2-1.0,zstd1} &&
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

sql 'create table items (id int primary key) engine = innodb row_format = compressed; insert into items values (1)'
kill $pid
wait
start
cp data/app/items.frm old.frm
"${run[@]}" usr/bin/strace -f -y -e trace=/sync,/rename -o trace -p $pid 2> attached &
until grep -qs attached attached; do sleep 0.1 && kill -0 $! || exit 2; done
sql 'alter table items add extra int; insert into items values (2, 2)'
kill -9 $pid
wait 2> /dev/null
sed -n '/rename.*sql-alter.*items\.frm/,$p' trace > after
mv data/app/items.frm "data/app/$(grep -o -m 1 '#sql-alter[^"]*' after)"
mv old.frm data/app/items.frm
start
{
  echo "synced after the rename: $(sed -n 's|.*sync([^>]*/\([^>]*\)>.*|\1|p' after | sort -u | xargs)"
  sql 'select * from items' 2>&1 | grep -o 'ERROR [0-9]*' || true
  grep -o -m 1 'contains .* columns in MariaDB' log
} | tee output
diff output - << 'EXPECTED'
synced after the rename: ddl_recovery.log ib_logfile0
ERROR 1194
contains 2 user defined columns in InnoDB, but 1 columns in MariaDB
EXPECTED
