#!/usr/bin/env bash
# The development server of Temporal's CLI 1.7.0 (server 1.31.0) acknowledges a signal before its commit is durable. Its
# SQLite database commits by deleting a rollback journal, and the directory is not synced before the response. If a power
# failure brings the journal back, as POSIX allows, the acknowledged signal is rolled back. This script traces the server.
set -euo pipefail
folder=$(mktemp -d)
pid=
trap 'kill -9 $pid 2> /dev/null || true; wait 2> /dev/null; rm -rf "$folder"' EXIT
cd "$folder"
install() {
  micromamba create -r "$folder" -p "$folder/packages" -qy -c conda-forge --override-channels temporalio-cli=1.7.0 > /dev/null &&
    apt-get -o APT::Sandbox::User=root download -qq strace=6.1-0.1 libunwind8 &&
    for package in ./*.deb; do dpkg -x "$package" . || return; done
}
install || { echo 'The packages could not be installed.' >&2 && exit 2; }
mkdir data
HOME=$folder packages/bin/temporal server start-dev --headless --disable-config-file --port 27233 --http-port 27243 \
  --db-filename "$folder/data/temporal.db" > log 2>&1 &
pid=$!
signal() {
  curl -sf -m 10 -o /dev/null -d '{"workflowType":{"name":"collect"},"taskQueue":{"name":"none"},"signalInput":[1]}' \
    127.0.0.1:27243/api/v1/namespaces/default/workflows/example/signal-with-start/add
}
until signal; do sleep 0.5 && ((SECONDS < 240)) || { tail log >&2 && exit 2; }; done
# Let the server finish the writes of its start, which would sync the directory by chance.
sleep 10

LD_LIBRARY_PATH=usr/lib/x86_64-linux-gnu usr/bin/strace -f -y -e trace=/sync,/unlink,write -o trace -p $pid 2> attached &
until grep -qs attached attached; do sleep 0.1 && kill -0 $! || exit 2; done
signal
kill -9 $pid
wait 2> /dev/null
sed -n -e 's|.*sync([^>]*/\([^>]*\)>.*|sync \1|p' -e 's|.*unlink.*/\([^"]*\)".*|delete \1|p' \
  -e '/HTTP\/1.1 200/ { s/.*/respond/p; q }' trace | tail -n 3 | tee output
diff output - << 'EXPECTED'
sync temporal.db
delete temporal.db-journal
respond
EXPECTED
