#!/usr/bin/env python3
"""A client for the workload jobs, which adds jobs to the list that worker.sh reads."""
import json
import socket
import sys

for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    try:
        if request["type"] == "init":
            host, port = request["endpoints"]["store"]["redis"].rsplit(":", 1)
            redis = socket.create_connection((host, int(port))).makefile("rw", newline="")
        elif request["type"] == "add":
            print("LPUSH jobs", *(job["url"] for job in request["value"]), end="\r\n", file=redis, flush=True)
            if not redis.readline().startswith(":"):
                raise OSError("Redis did not confirm the jobs")
        else:
            reply |= {"type": "error", "code": 10, "text": "a list cannot cancel"}
    except OSError as error:
        reply |= {"type": "error", "code": 13, "text": str(error)}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
