#!/usr/bin/env bash
# If a statement is interrupted while MariaDB 11.8.9 opens a table and parses its triggers, the server takes the triggers
# for invalid, and keeps the table in its cache in that state. Later writes fail with a syntax error in a valid trigger,
# even in other sessions, until FLUSH TABLES. This script interrupts a statement with max_statement_time.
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

sql 'create table items (id int primary key auto_increment) engine = innodb'
for i in {1..20}; do sql "create trigger count_$i after insert on items for each row set @total = $(seq -s + 100)"; done
insert() {
  if sql 'insert into items values ()' 2> error; then echo ok; else grep -o 'ERROR [0-9]*\|has an error in its body' error | xargs; fi
}
# The time limit has to expire at the right moment, so this may take several attempts.
for limit in {1..200}; do
  sql "flush tables; set max_statement_time = $limit / 10000; insert into items values ()" > /dev/null 2>&1 || true
  [ "$(insert)" = ok ] || break
done
{
  echo "in a new session: $(insert)"
  echo "in another one: $(insert)"
  sql 'flush tables'
  echo "after FLUSH TABLES: $(insert)"
} | tee output
diff output - << 'EXPECTED'
in a new session: ERROR 1064 has an error in its body
in another one: ERROR 1064 has an error in its body
after FLUSH TABLES: ok
EXPECTED
