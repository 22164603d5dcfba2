#!/usr/bin/env bash
# HEXPIRE can bring back a field of a hash that has expired, but that the server has not removed yet.
#
# - Redis 8.8.0 gives the field the new lifetime, so it appears again at once.
# - Valkey 9.1.0 replies that the field does not exist (-2), but logs the whole command if it has changed another field.
#   If the server stops before it has removed the expired field, that field is back after the restart.
#
# A server removes such fields about ten times a second. The script turns that off, so that it does not depend on timing.
set -euo pipefail
folder=$(mktemp -d)
trap '{ kill -9 $(jobs -p); wait; } 2> /dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
for package in redis-server=8.8.0 valkey-server=9.1.0; do
  micromamba create -r "$folder" -p "$folder/${package%-*}" -qy -c conda-forge --override-channels "$package" > /dev/null || exit 2
done
ask() { timeout 20 redis/bin/redis-cli -p 26396 "$@"; }
fields() { ask hkeys a | sort | xargs; }
start() {
  "$name/bin/$name-server" --port 26396 --bind 127.0.0.1 --dir "$name" --appendonly yes --enable-debug-command yes > /dev/null &
  sleep 2
}
for name in redis valkey; do
  start
  printf '%s\n' 'debug set-active-expire 0' 'hset a x 1 y 2' 'hpexpire a 100 fields 1 y' | ask > /dev/null
  sleep 0.3
  echo "$name, fields after y has expired: $(fields)"
  echo "$name, reply to HEXPIRE: $(ask hexpire a 1000 fields 2 x y | xargs)"
  echo "$name, fields after HEXPIRE: $(fields)"
  kill $! && wait
  start
  echo "$name, fields after a restart: $(fields)"
  kill $! && wait
done > output
cat output
diff output - << 'EXPECTED'
redis, fields after y has expired: x
redis, reply to HEXPIRE: 1 1
redis, fields after HEXPIRE: x y
redis, fields after a restart: x y
valkey, fields after y has expired: x
valkey, reply to HEXPIRE: 1 -2
valkey, fields after HEXPIRE: x
valkey, fields after a restart: x y
EXPECTED
