#!/usr/bin/env bash
# While its database is down, Gitea 1.25.5 answers a request that has a valid token with 401 and "invalid username,
# password or token", instead of a status that tells the client to try again. The script must be run as root.
set -euo pipefail
folder=$(mktemp -d)
trap 'kill $(jobs -p) 2> /dev/null || true; wait; rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -q -y -p "$folder/env" --override-channels -c conda-forge gitea=1.25.5 postgresql > /dev/null || exit 2
mkdir -p work/custom/conf
cat > work/custom/conf/app.ini << 'SETTINGS'
RUN_USER = nobody
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = 53000
DISABLE_SSH = true
[database]
DB_TYPE = postgres
HOST = 127.0.0.1:55432
NAME = postgres
USER = nobody
[security]
INSTALL_LOCK = true
SETTINGS
chmod 755 .
chown -R nobody work
run=(setpriv --reuid nobody --regid nogroup --clear-groups env USER=nobody HOME="$folder/work"
  GITEA_WORK_DIR="$folder/work" PATH="$folder/env/bin:$PATH")
database() { "${run[@]}" postgres -D work/data -h 127.0.0.1 -p 55432 -k '' -F 2> /dev/null & server=$!; }
ready() { for _ in $(seq 600); do "$@" > /dev/null && return; sleep 0.5; done; exit 2; }
"${run[@]}" initdb --no-sync -A trust -E UTF8 work/data > /dev/null
database
ready env/bin/pg_isready -h 127.0.0.1 -p 55432
"${run[@]}" gitea web > /dev/null &
ready curl -sf 127.0.0.1:53000/api/healthz
"${run[@]}" gitea admin user create --username ada --password not-a-secret --email ada@example.com \
  --must-change-password=false > /dev/null
token=$("${run[@]}" gitea admin user generate-access-token --username ada --raw | tail -n 1)
ask() { curl -s -o /dev/null -w "$1: %{http_code}\n" -H "Authorization: token $token" 127.0.0.1:53000/api/v1/user; }
ask 'with the database' > output
kill -INT "$server"
wait "$server"
ask 'without it' >> output
database
ready env/bin/pg_isready -h 127.0.0.1 -p 55432
ask 'with it again' >> output
cat output
diff output - << 'EXPECTED'
with the database: 200
without it: 401
with it again: 200
EXPECTED
