#!/usr/bin/python3
"""Celery and RQ, from Debian's packages. `queues.py LIBRARY` is a client program, and `queues.py LIBRARY STORE NAME` is a worker."""
import json
import sys
from datetime import timedelta
from urllib.request import urlopen

sys.dont_write_bytecode = True


def run(url):
    urlopen(url).close()


def celery(store):
    from celery import Celery, signals

    app = Celery(broker=store, broker_transport_options={"visibility_timeout": 10}, broker_connection_max_retries=None)
    # These are the settings that Celery recommends for tasks that must not be lost.
    app.conf.update(task_acks_late=True, task_reject_on_worker_lost=True)
    task = app.task(run, name="run", autoretry_for=(OSError,), max_retries=None, default_retry_delay=1)

    def add(job):
        task.apply_async([job["url"]], task_id=job["id"], countdown=job.get("delay", 0) / 1000, retry=False)

    def work(name):
        signals.worker_ready.connect(lambda **_: print("the worker has started", file=sys.__stdout__, flush=True), weak=False)
        app.worker_main(["worker", "--hostname", name, "--concurrency", "2", "--without-mingle", "--without-gossip"])

    return add, work


def rq(store):
    from redis import Redis
    from rq import Queue, Retry, SimpleWorker

    queue = Queue(connection=Redis.from_url(store))

    def add(job):
        options = {"job_id": job["id"], "retry": Retry(max=1000)}
        if "delay" in job:
            queue.enqueue_in(timedelta(milliseconds=job["delay"]), "queues.run", job["url"], **options)
        else:
            queue.enqueue("queues.run", job["url"], **options)

    def work(_):
        print("the worker has started", flush=True)
        SimpleWorker([queue], connection=queue.connection).work(with_scheduler=True, logging_level="WARNING")

    return add, work


def serve(library):
    for line in sys.stdin:
        message = json.loads(line)
        request = message["body"]
        reply = {"type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
        try:
            if request["type"] == "init":
                add, _ = library("redis://" + request["endpoints"]["store"]["redis"])
            elif request["type"] == "add":
                for job in request["value"]:
                    add(job)
            else:
                reply |= {"type": "error", "code": 10, "text": "cancelling is not tested"}
        except Exception as error:
            reply |= {"type": "error", "code": 13, "text": str(error)}
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)


if __name__ == "__main__":
    library = {"celery": celery, "rq": rq}[sys.argv[1]]
    if len(sys.argv) == 2:
        serve(library)
    else:
        library(sys.argv[2])[1](sys.argv[3])
