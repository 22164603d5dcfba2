#!/usr/bin/env bash
# If a query fails while Gitea 1.25.5 assembles the description of an issue, its API responds with the status 200 and an
# issue whose number is 0 and whose title is empty. Here the queries fail because the server ends Gitea's
# connections at random moments. The script must be run as root.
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
database() { "${run[@]}" postgres -D work/data -h 127.0.0.1 -p 55432 -k '' -F 2> /dev/null & }
ready() { for _ in $(seq 600); do "$@" > /dev/null && return; sleep 0.5; done; exit 2; }
"${run[@]}" initdb --no-sync -A trust -E UTF8 work/data > /dev/null
database
ready env/bin/pg_isready -h 127.0.0.1 -p 55432
"${run[@]}" gitea web > /dev/null &
ready curl -sf 127.0.0.1:53000/api/healthz
"${run[@]}" gitea admin user create --username ada --password not-a-secret --email ada@example.com \
  --must-change-password=false > /dev/null
token=$("${run[@]}" gitea admin user generate-access-token --username ada --raw | tail -n 1)
api() { curl -s -H "Authorization: token $token" -H 'content-type: application/json' "127.0.0.1:53000/api/v1/$@"; }
api user/repos -d '{"name": "tracker"}' > /dev/null
api repos/ada/tracker/issues -d '{"title": "first"}' > /dev/null
# Prints the number and the title of the issue for each of 100 requests that has succeeded.
ask() { api "repos/ada/tracker/issues/1?attempt=[1-100]" -f | grep -oE '"(number|title)":[^,]*' | paste -d ' ' - - || true; }
ask | sort -u > output
env/bin/psql -h 127.0.0.1 -p 55432 -U nobody -d postgres -q > /dev/null << 'STATEMENTS' &
SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()
\watch 0.05
STATEMENTS
for _ in $(seq 100); do
  ask | grep -v first | sort -u > others || true
  [ ! -s others ] || break
done
cat others >> output
cat output
diff output - << 'EXPECTED'
"number":1 "title":"first"
"number":0 "title":""
EXPECTED
