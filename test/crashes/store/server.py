"""A durable store on a single node. system.ts describes its arguments, its requests and its troubles."""
import collections
import os
import socket
import sys

host, port, troubles = sys.argv[1], int(sys.argv[2]), sys.argv[3].split(',')
values, older, counts = collections.defaultdict(str), collections.defaultdict(str), collections.Counter()


def apply(verb, key, value):
    older[key] = values[key]
    if verb == 'push':
        value = f'{older[key]} {value}'
    elif verb == 'add':
        value = str(int(older[key] or 0) + int(value))
    values[key] = value


def save(*words):
    journal.write(f'{" ".join(words)}\n'.encode())
    journal.flush()
    os.fsync(journal.fileno())


def compact(snapshot=None):
    snapshot.close()


def serve(verb, key, value):
    counts.update(['', verb])
    assert 'assert' not in troubles or counts[''] < 400, f'request {counts[""]} for {key!r} is one too many'
    if 'null' in troubles and verb == 'put' and counts[''] > 150:
        compact()
    if verb == 'get':
        return older[key] if 'stale' in troubles and counts[verb] % 20 == 0 else values[key]
    if not ('lost' in troubles and verb == 'push' and counts[verb] % 25 == 0):
        save(verb, key, value)
    apply(verb, key, value)
    if 'twice' in troubles and verb == 'add' and counts[verb] % 40 == 0:
        save(verb, key, value)
        apply(verb, key, value)
    return ''


journal, end = open('journal', 'ab+'), 0
os.fsync(os.open('.', os.O_RDONLY))
journal.seek(0)
for line in journal:
    if not line.endswith(b'\n') or b'\0' in line:
        break
    apply(*line.decode().split())
    end += len(line)
journal.truncate(end)
os.fsync(journal.fileno())
server = socket.create_server((host, port), backlog=128)
while True:
    with server.accept()[0] as client:
        client.settimeout(1)
        try:
            words = client.recv(256).decode().split()
        except OSError:
            continue
        reply = f'{serve(*words)}\n' if len(words) == 3 else ''
        try:
            client.sendall(reply.encode())
        except OSError:
            pass
