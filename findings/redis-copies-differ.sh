#!/usr/bin/env bash
# In Redis 8.8.0 and Valkey 9.1.0, some commands leave a replica or the append-only file with other data than the primary
# has, without any fault:
#
# - BITFIELD with OVERFLOW FAIL creates its key even if the operation fails, but does not replicate that.
# - XAUTOCLAIM creates its consumer even if it claims nothing, but does not replicate that. Neither does XREADGROUP in Valkey.
# - XREADGROUP counts another delivery when a consumer reads its history, but does not replicate that.
# - In Redis, XTRIM with MINID ~ and ACKED removes entries that the replica keeps.
# - An append-only file that is rewritten as commands loses the pending entries whose messages have been deleted.
# - In Redis, such a file also loses the idempotent producers of an empty stream.
# - In Redis, XDELEX with DELREF removes the pending entry of a deleted message, but does not replicate that.
# - In Redis, HSETEX with FXX gives an expiring field a permanent value, which a restart loses if the old lifetime is over.
set -euo pipefail
folder=$(mktemp -d)
servers=
trap 'kill -9 $servers 2> /dev/null || true; wait; rm -rf "$folder"' EXIT
cd "$folder"
for package in redis-server=8.8.0 valkey-server=9.1.0; do
  micromamba create -r "$folder" -p "$folder/${package%-*}" -qy -c conda-forge --override-channels "$package" > /dev/null || exit 2
done
ask() { timeout 20 redis/bin/redis-cli -p "$@"; }
send() { printf '%s\n' "$@" 'set marker 1' 'wait 1 15000' | ask 26393 > /dev/null; }
compare() { echo "$name, $1: $(ask 26393 eval "return $2" 0) on the primary, $(ask 26394 eval "return $2" 0) on the replica"; }
start() {
  mkdir -p "$name-$1"
  "$name/bin/$name-server" --port "$@" --bind 127.0.0.1 --dir "$name-$1" --appendonly yes --aof-use-rdb-preamble no \
    --repl-diskless-sync-delay 0 > /dev/null &
  servers="$servers $!"
  sleep 2
}
show() { echo "redis, $1 a restart: field '$(ask 26393 hget f x)', $(ask 26393 xinfo stream e | sed -n '/pids-tracked/{n;p}') producers"; }
stop() { kill $servers && wait && servers=; }
for name in redis valkey; do
  start 26393
  start 26394 --replicaof 127.0.0.1 26393
  send
  send 'bitfield a overflow fail incrby u2 0 5'
  compare 'keys after BITFIELD' "redis.call('exists', 'a')"
  send 'xgroup create b g 0 mkstream' 'xautoclaim b g p 0 0' 'xreadgroup group g q streams b >'
  compare consumers "#redis.call('xinfo', 'consumers', 'b', 'g')"
  send 'xadd b 1 x y' 'xreadgroup group g q streams b >' 'xreadgroup group g q streams b 0'
  compare deliveries "redis.call('xpending', 'b', 'g', '-', '+', 1)[1][4]"
  if [ $name = redis ]; then
    send 'xadd c 1 x y' 'xadd c 2 x y' 'xtrim c minid ~ 2 acked'
    compare 'entries after XTRIM' "redis.call('xlen', 'c')"
    send 'xadd d 1 x y' 'xgroup create d g 0' 'xreadgroup group g p streams d >' 'xdel d 1' 'xdelex d delref ids 1 1-0'
    compare 'pending entries after XDELEX' "redis.call('xpending', 'd', 'g')[1]"
    send 'xadd e idmp p first * x y' 'xtrim e maxlen 0'
  fi
  send 'xdel b 1' bgrewriteaof
  sleep 2
  before=$(ask 26393 xpending b g | sed -n 1p)
  if [ $name = redis ]; then
    send 'hset f x old' 'hexpire f 2 fields 1 x' 'hsetex f fxx fields 1 x new'
    sleep 3
    show before
  fi
  stop
  start 26393
  echo "$name, pending entries: $before before a restart, $(ask 26393 xpending b g | sed -n 1p) after it"
  if [ $name = redis ]; then show after; fi
  stop
done > output
cat output
diff output - << 'EXPECTED'
redis, keys after BITFIELD: 1 on the primary, 0 on the replica
redis, consumers: 2 on the primary, 1 on the replica
redis, deliveries: 2 on the primary, 1 on the replica
redis, entries after XTRIM: 1 on the primary, 2 on the replica
redis, pending entries after XDELEX: 0 on the primary, 1 on the replica
redis, before a restart: field 'new', 1 producers
redis, pending entries: 1 before a restart, 0 after it
redis, after a restart: field '', 0 producers
valkey, keys after BITFIELD: 1 on the primary, 0 on the replica
valkey, consumers: 2 on the primary, 0 on the replica
valkey, deliveries: 2 on the primary, 1 on the replica
valkey, pending entries: 1 before a restart, 0 after it
EXPECTED
