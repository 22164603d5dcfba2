#!/usr/bin/env bash
# In a three-member cluster of etcd 3.4.23, a transaction that has a comparison but no operations is answered from a
# member's own data, although the client has not asked for a serializable read. Without any fault, it can therefore miss
# an acknowledged write. A transaction that also contains a read does not.
#
# If ETCD is set to the binary of 3.5.16, the result is the same.
set -euo pipefail
folder=$(mktemp -d)
pids=()
trap '{ kill -9 "${pids[@]}" || true; wait; } 2> /dev/null; rm -rf "$folder"' EXIT
cd "$folder"
if [ -z "${ETCD:-}" ]; then
  apt-get -o APT::Sandbox::User=root download -qq 'etcd-server=3.4.23-*' || exit 2
  dpkg -x ./*.deb .
  ETCD=usr/bin/etcd
fi
SECONDS=0
for n in 1 2 3; do
  "$ETCD" --name "m$n" --data-dir "data$n" \
    --listen-peer-urls "http://127.0.0.1:2395$n" --initial-advertise-peer-urls "http://127.0.0.1:2395$n" \
    --listen-client-urls "http://127.0.0.1:2394$n" --advertise-client-urls "http://127.0.0.1:2394$n" \
    --initial-cluster m1=http://127.0.0.1:23951,m2=http://127.0.0.1:23952,m3=http://127.0.0.1:23953 2> "log$n" &
  pids+=($!)
done
for n in 1 2 3; do
  until curl -sf -m 5 "127.0.0.1:2394$n/health" > /dev/null; do
    sleep 0.3 && ((SECONDS < 120)) || { tail "log$n" >&2; echo 'Timed out.' >&2; exit 2; }
  done
done
timeout 240 python3 - << 'PYTHON' | tee output
import base64, json, urllib.request as http
post = lambda n, path, **body: json.load(http.urlopen(f'http://127.0.0.1:2394{n}/v3/kv/{path}', json.dumps(body).encode()))
encode = lambda text: base64.b64encode(text.encode()).decode()
key = encode('key')

def is_stale(i, operations):
    revision = post(1 + i % 3, 'put', key=key)['header']['revision']
    is_older = {'key': key, 'target': 'MOD', 'result': 'LESS', 'mod_revision': revision}
    return post(1 + (i + 1) % 3, 'txn', compare=[is_older], success=operations).get('succeeded', False)

alone = with_read = 0
for i in range(10000):
    alone += is_stale(i, [])
    with_read += is_stale(i, [{'request_range': {'key': key}}])
    if alone == 10: break
print('a comparison alone missed a write:', alone > 0)
print('a comparison with a read missed a write:', with_read > 0)
PYTHON
diff output - << 'EXPECTED'
a comparison alone missed a write: True
a comparison with a read missed a write: False
EXPECTED
