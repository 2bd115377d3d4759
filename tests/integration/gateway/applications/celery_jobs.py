"""Adds jobs to a queue of Celery, or is a worker. The README describes the jobs.

Usage: celery_jobs.py add|work
"""

import gc
import os
import sys

import celery
import kombu.exceptions

import jobs

app = celery.Celery("jobs", broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])
app.conf.broker_transport_options = {"global_keyprefix": os.environ.get("CELERY_KEY_PREFIX", "")}


@app.task(name="run", autoretry_for=(jobs.FirstAttempt,), max_retries=1, default_retry_delay=1)
def run(number):
    jobs.run(number)


def add():
    # After a lost connection, redis-py 4.3 deadlocks if the garbage collector frees the old PubSub
    # object while the pool makes a new connection: both take the pool's lock.
    gc.disable()
    jobs.add_all(lambda number, delay_seconds: run.apply_async([number], countdown=delay_seconds),
                 kombu.exceptions.OperationalError)


def work():
    # With mingling, workers of this version take no more tasks when they have lost the connection.
    app.worker_main(["worker", "--concurrency=2", f"--hostname={os.getpid()}@%h", "--loglevel=WARNING",
                     "--without-mingle"])


if __name__ == "__main__":
    {"add": add, "work": work}[sys.argv[1]]()
