#!/usr/bin/env bash
# In NATS 2.9.10, purging one subject moves a consumer with a wildcard past messages of other subjects, although those are
# still stored. With interest retention, such a message is then deleted as soon as the other consumers acknowledge it.
set -euo pipefail
folder=$(mktemp -d)
server=
trap '[ -z "$server" ] || { kill "$server"; wait "$server" || true; }; rm -rf "$folder"' EXIT
cd "$folder"
# This is the version in Debian bookworm.
apt-get -qq -o APT::Sandbox::User=root download 'nats-server=2.9.10-*' || exit 2
dpkg -x ./*.deb .
usr/sbin/nats-server -js -a 127.0.0.1 -p 24333 -sd data 2> log &
server=$!
timeout 20 sh -c 'until grep -q "Server is ready" log; do sleep 0.1; done'
cat > test.py << 'PY'
import json, socket, time
stream = socket.create_connection(('127.0.0.1', 24333), timeout=10).makefile('rw', newline='')
stream.write('CONNECT {"verbose":false}\r\nSUB inbox 1\r\n')

def request(subject, body):
    text = json.dumps(body)
    stream.write(f'PUB {subject} inbox {len(text)}\r\n{text}\r\n')
    stream.flush()
    while not (header := stream.readline()).startswith('MSG'):
        pass
    return json.loads(stream.readline()), header.split()[3]

def first_stored():
    return request('$JS.API.STREAM.INFO.s', {})[0]['state']['first_seq']

request('$JS.API.STREAM.CREATE.s', {'name': 's', 'subjects': ['s.*'], 'retention': 'interest'})
for name, subject in [('all', 's.*'), ('some', 's.a')]:
    config = {'durable_name': name, 'ack_policy': 'explicit', 'filter_subject': subject}
    request(f'$JS.API.CONSUMER.DURABLE.CREATE.s.{name}', {'stream_name': 's', 'config': config})
for number, subject in enumerate(['s.a', 's.b', 's.a', 's.b', 's.a'], 1):
    request(subject, number)
_, acknowledgment = request('$JS.API.CONSUMER.MSG.NEXT.s.some', {'batch': 1})
print('messages purged:', request('$JS.API.STREAM.PURGE.s', {'filter': 's.b', 'seq': 3})[0]['purged'])
print('first stored:', first_stored())
print('first delivered to the wildcard:', request('$JS.API.CONSUMER.MSG.NEXT.s.all', {'batch': 1})[0])
stream.write(f'PUB {acknowledgment} 4\r\n+ACK\r\n')
stream.flush()
time.sleep(1)
print('first stored after the other consumer has acknowledged 1:', first_stored())
PY
python3 test.py | tee seen
diff - seen << 'EXPECTED'
messages purged: 1
first stored: 1
first delivered to the wildcard: 4
first stored after the other consumer has acknowledged 1: 3
EXPECTED
