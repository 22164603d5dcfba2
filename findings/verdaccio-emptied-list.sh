#!/usr/bin/env bash
# Verdaccio 6.10.4 rewrites its list of packages in place whenever a new package is published. If it is killed between
# truncating and writing that file, it restarts with an empty file, and refuses every new package with the status 422
# from then on. The script needs strace, which delivers the kill at that moment.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill $(jobs -p) 2> /dev/null || true; wait; rm -rf "$folder"' EXIT
cd "$folder"
command -v strace > /dev/null || exit 2
npm install --prefix . --silent --ignore-scripts --no-audit --no-fund verdaccio@6.10.4 || exit 2
cat > config.yaml << 'SETTINGS'
storage: ./storage
auth: { htpasswd: { file: ./htpasswd } }
packages: { '**': { access: $all, publish: $all } }
SETTINGS
start() {
  node node_modules/verdaccio/bin/verdaccio -c config.yaml -l 127.0.0.1:54873 > /dev/null 2>&1 &
  server=$!
  for _ in $(seq 240); do curl -sf 127.0.0.1:54873/-/ping > /dev/null && return; sleep 0.5; done
  exit 2
}
publish() {
  local file=$1-1.0.0.tgz
  curl -s -o /dev/null -w "$1: %{http_code}\n" -X PUT -H 'content-type: application/json' "127.0.0.1:54873/$1" -d '{
    "name": "'"$1"'", "dist-tags": { "latest": "1.0.0" },
    "versions": { "1.0.0": { "name": "'"$1"'", "version": "1.0.0", "dist": { "tarball": "http://127.0.0.1/'"$file"'" } } },
    "_attachments": { "'"$file"'": { "data": "'"$(tar cz config.yaml | base64 -w 0)"'" } } }' || true
}
start
publish before > output
strace -p "$server" -o /dev/null -P "$folder/storage/.verdaccio-db.json" -e inject=write:signal=KILL 2> attached &
until grep -q attached attached; do sleep 0.2; done
publish during >> output
wait "$server" 2> /dev/null || true
start
publish after >> output
echo "size of the list: $(wc -c < storage/.verdaccio-db.json)" >> output
cat output
diff output - << 'EXPECTED'
before: 201
during: 000
after: 422
size of the list: 0
EXPECTED
