#!/usr/bin/env bash
# In NATS 2.9.10, after the newest message of a subject has been deleted, a request for the subject's last message finds
# none, although earlier messages of that subject are still stored.
set -euo pipefail
folder=$(mktemp -d)
server=
trap '[ -z "$server" ] || { kill "$server"; wait "$server" || true; }; rm -rf "$folder"' EXIT
cd "$folder"
# This is the version in Debian bookworm.
apt-get -qq -o APT::Sandbox::User=root download 'nats-server=2.9.10-*' || exit 2
dpkg -x ./*.deb .
usr/sbin/nats-server -js -a 127.0.0.1 -p 24334 -sd data 2> log &
server=$!
timeout 20 sh -c 'until grep -q "Server is ready" log; do sleep 0.1; done'
cat > test.py << 'PY'
import json, socket, time
stream = socket.create_connection(('127.0.0.1', 24334), timeout=10).makefile('rw', newline='')
stream.write('CONNECT {"verbose":false}\r\nSUB inbox 1\r\n')

def request(subject, body):
    text = json.dumps(body)
    stream.write(f'PUB {subject} inbox {len(text)}\r\n{text}\r\n')
    stream.flush()
    while not (header := stream.readline()).startswith('MSG'):
        pass
    return json.loads(stream.readline()), header.split()[3]

request('$JS.API.STREAM.CREATE.s', {'name': 's', 'subjects': ['s.*']})
for number, subject in enumerate(['s.a', 's.a', 's.a', 's.b'], 1):
    request(subject, number)

def get(query):
    reply = request('$JS.API.STREAM.MSG.GET.s', query)[0]
    return reply['message']['seq'] if 'message' in reply else reply['error']['description']

print('last of s.a:', get({'last_by_subj': 's.a'}))
print('deleted:', request('$JS.API.STREAM.MSG.DELETE.s', {'seq': 3})[0]['success'])
print('last of s.a:', get({'last_by_subj': 's.a'}))
print('by its number:', get({'seq': 2}))
PY
python3 test.py | tee seen
diff - seen << 'EXPECTED'
last of s.a: 3
deleted: True
last of s.a: no message found
by its number: 2
EXPECTED
