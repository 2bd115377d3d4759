"""Adds many jobs to a queue of Celery, is a worker, or cleans up. The README describes the jobs.

Usage: celery_bulk.py add|work|clean
"""

import datetime
import functools
import multiprocessing
import os
import sys

import celery

import bulk_jobs
import jobs

app = celery.Celery("jobs", broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])


@app.task(name="run", autoretry_for=(jobs.FirstAttempt,), max_retries=1, default_retry_delay=1)
def run(number, text):
    bulk_jobs.run(number, text)


def in_parallel(function, batch, **options):
    """Celery handles tasks one by one, also those of a group. So each process takes a part of them."""
    processes = min(32, len(batch) // 20)
    with multiprocessing.Pool(processes) as pool:
        pool.map(functools.partial(function, **options), [batch[i::processes] for i in range(processes)])


def send(batch, **options):
    with app.producer_or_acquire() as producer:
        for number, text in batch:
            run.apply_async([number, text], task_id=f"job-{number}", producer=producer, **options)


def forget(batch):
    for number, _ in batch:
        result = app.AsyncResult(f"job-{number}")
        bulk_jobs.expect(f"job {number}", result.state, "SUCCESS")
        result.forget()


def add():
    plan = bulk_jobs.plan()
    in_parallel(send, plan["due"], eta=datetime.datetime.fromtimestamp(plan["due_at"], datetime.timezone.utc))
    in_parallel(send, plan["ready"])


def work():
    app.worker_main(["worker", "--concurrency=2", f"--hostname={os.getpid()}@%h", "--loglevel=WARNING",
                     "--without-mingle"])


def clean():
    plan = bulk_jobs.plan()
    in_parallel(forget, plan["due"] + plan["ready"])
    # A worker acknowledges in its event loop. If it ends first, it puts its last jobs back.
    bulk_jobs.expect("few jobs are put back", app.control.purge() <= len(plan["due"]) // 4, True)
    in_parallel(send, plan["due"])
    bulk_jobs.expect("purged jobs", app.control.purge(), len(plan["due"]))


if __name__ == "__main__":
    {"add": add, "work": work, "clean": clean}[sys.argv[1]]()
