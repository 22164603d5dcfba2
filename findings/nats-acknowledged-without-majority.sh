#!/usr/bin/env bash
# In NATS 2.9.10, the leader of a replicated consumer confirms an acknowledgment although no other server has received it.
# After a change of leader, the message is delivered again.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
# This is the version in Debian bookworm.
apt-get -qq -o APT::Sandbox::User=root download 'nats-server=2.9.10-*' || exit 2
dpkg -x ./*.deb .
cat > test.py << 'PY'
import atexit, json, socket, subprocess, time
NAMES = ['0', '1', '2']
servers = {}

def start(name):
    routes = ','.join(f'nats://127.0.0.1:2435{other}' for other in NAMES)
    command = f'usr/sbin/nats-server -js -n {name} -a 127.0.0.1 -p 2434{name} -sd data{name} --cluster_name c'
    command += f' --cluster nats://127.0.0.1:2435{name} --routes {routes}'
    servers[name] = subprocess.Popen(command.split(), stderr=subprocess.DEVNULL)

def stop(name):
    servers[name].kill()
    servers[name].wait()

atexit.register(lambda: [stop(name) for name in servers])

def request(name, subject, body):
    """Repeats a request until it succeeds. Returns the body of the reply, and the subject for acknowledging it."""
    text = body if isinstance(body, str) else json.dumps(body)
    for _ in range(60):
        try:
            with socket.create_connection(('127.0.0.1', int(f'2434{name}')), timeout=1) as connection:
                stream = connection.makefile('rw', newline='')
                stream.write(f'CONNECT {{"verbose":false}}\r\nSUB inbox 1\r\nPUB {subject} inbox {len(text)}\r\n{text}\r\n')
                stream.flush()
                while (header := stream.readline()) and not header.startswith('MSG'):
                    pass
                reply = stream.readline().strip()
                if header and '"error"' not in reply:
                    return reply, header.split()[3]
        except OSError:
            pass
        time.sleep(0.5)
    raise SystemExit(f'{subject} did not succeed')

for name in NAMES:
    start(name)
request('0', '$JS.API.STREAM.CREATE.s', {'name': 's', 'subjects': ['s'], 'num_replicas': 3})
config = {'durable_name': 'c', 'ack_policy': 'explicit'}
request('0', '$JS.API.CONSUMER.DURABLE.CREATE.s.c', {'stream_name': 's', 'config': config})
request('0', 's', 'only')
time.sleep(2)
leader = json.loads(request('0', '$JS.API.CONSUMER.INFO.s.c', '')[0])['cluster']['leader']
others = [name for name in NAMES if name != leader]
for name in others:
    stop(name)
message, acknowledgment = request(leader, '$JS.API.CONSUMER.MSG.NEXT.s.c', {'batch': 1})
print('delivered by the last server:', message)
request(leader, acknowledgment, '+ACK')
print('the acknowledgment was confirmed')
stop(leader)
for name in others:
    start(name)
print('delivered by the other servers:', request(others[0], '$JS.API.CONSUMER.MSG.NEXT.s.c', {'batch': 1})[0])
PY
python3 test.py | tee seen
diff - seen << 'EXPECTED'
delivered by the last server: only
the acknowledgment was confirmed
delivered by the other servers: only
EXPECTED
