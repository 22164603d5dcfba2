#!/usr/bin/env bash
# In Valkey 9.1.0, valkey-check-aof reports a format error in the intact files of a server with the default settings,
# because it does not recognize the snapshots that this version writes. It therefore cannot repair a log through its
# manifest, as the server recommends after a power failure. It accepts the last file of the log if that is named directly.
set -euo pipefail
folder=$(mktemp -d)
trap '{ kill -9 $(jobs -p); wait; } 2> /dev/null || true; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels valkey-server=9.1.0 > /dev/null || exit 2
packages/bin/valkey-server --port 26395 --bind 127.0.0.1 --appendonly yes > /dev/null &
sleep 2
timeout 20 packages/bin/valkey-cli -p 26395 set a 1 > /dev/null || exit 2
kill $! && wait
for file in manifest 1.incr.aof; do
  packages/bin/valkey-check-aof "appendonlydir/appendonly.aof.$file" | tail -1 || true
done | tee output
diff output - << 'EXPECTED'
AOF appendonly.aof.1.base.rdb is not valid. Use the --fix option to try fixing it.
AOF appendonlydir/appendonly.aof.1.incr.aof is valid
EXPECTED
