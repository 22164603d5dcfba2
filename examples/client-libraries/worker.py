"""The same worker as worker.mjs, for locks of Python: python3 worker.py PACKAGE OWN-ADDRESS SERVER-ADDRESS"""
import json
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

name, own, address = sys.argv[1:]
LEASE_SECONDS = 2
IDLE_SECONDS = 3


def with_redis():
    import redis

    client = redis.Redis.from_url(f"redis://{address}")

    def try_lock(key):
        lock = client.lock(key, timeout=LEASE_SECONDS, thread_local=False)
        return (lock, None) if lock.acquire(blocking=False) else None

    return try_lock


def with_kazoo():
    """Kazoo's documentation says that a holder must stop when the state of its connection changes."""
    from kazoo.client import KazooClient
    from kazoo.retry import KazooRetry

    client = KazooClient(address, timeout=2 * LEASE_SECONDS, connection_retry=KazooRetry(max_tries=-1, max_delay=1))
    changes = []
    client.add_listener(changes.append)
    client.start(timeout=90)

    def try_lock(key):
        lock, before = client.Lock(f"/{key}"), len(changes)
        return (lock, lambda: len(changes) == before) if lock.acquire(blocking=False) else None

    return try_lock


try_lock = {"python3-redis": with_redis, "python3-kazoo": with_kazoo}[name]()
held = {}
last_use = {}


def release(holder, key=None):
    lock, _ = held.pop(holder, (None, None))
    if lock:
        lock.release()
    return lock is not None


def release_quietly(holder):
    try:
        release(holder)
    except Exception as error:
        print(f"a release failed: {error!r}", file=sys.stderr)


def acquire(holder, key):
    release_quietly(holder)
    grant = try_lock(key)
    if grant is None:
        return False
    last_use[holder] = time.monotonic()
    held[holder] = grant
    return [None, "renewed" if grant[1] else LEASE_SECONDS * 1000]


def use(holder, key):
    lock, is_held = held.get(holder, (None, None))
    last_use[holder] = time.monotonic()
    return True if lock and (is_held is None or is_held()) else "lost"


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.answer(200, "")

    def do_POST(self):
        call = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        operation = {"acquire": acquire, "use": use, "release": release}[call["f"]]
        try:
            answer = 200, json.dumps(operation(call["holder"], call["key"]))
        except Exception as error:
            answer = 500, repr(error)
        self.answer(*answer)

    def answer(self, status, text):
        self.send_response_only(status)
        self.end_headers()
        self.wfile.write(text.encode())


host, port = own.split(":")
threading.Thread(target=ThreadingHTTPServer((host, int(port)), Handler).serve_forever, daemon=True).start()
while True:
    time.sleep(0.5)
    for holder in [holder for holder in list(held) if time.monotonic() - last_use[holder] > IDLE_SECONDS]:
        release_quietly(holder)
