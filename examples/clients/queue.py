#!/usr/bin/env python3
"""A client of Redis for the workload queue. With --peek, it reads the first element and removes it in two separate commands."""
import json
import socket
import sys


def redis(*words):
    server.write(" ".join(map(str, words)) + "\r\n")
    server.flush()
    line = server.readline().strip()
    if not line or line.startswith("-"):
        raise OSError(line or "the connection was closed")
    return int(server.readline()) if line.startswith("$") and line != "$-1" else None


def perform(request):
    if request["type"] == "enqueue":
        return redis("RPUSH", request["key"], request["value"])
    if "--peek" not in sys.argv:
        return redis("LPOP", request["key"])
    first = redis("LINDEX", request["key"], 0)
    if first is not None:
        redis("LREM", request["key"], 1, first)
    return first


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    try:
        if request["type"] == "init":
            host, port = next(iter(request["endpoints"][request["node_id"]].values())).rsplit(":", 1)
            server = socket.create_connection((host, int(port))).makefile("rw", newline="")
        else:
            reply["value"] = perform(request)
    except OSError as error:
        reply |= {"type": "error", "code": 13, "text": str(error)}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
