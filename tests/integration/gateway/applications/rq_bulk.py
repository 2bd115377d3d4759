"""Adds many jobs to a queue of RQ, is a worker, or cleans up. The README describes the jobs.

Usage: rq_bulk.py add|work|clean
"""

import datetime
import os
import sys

import redis
import rq
import rq.job
import rq.registry

import bulk_jobs

# Results must last until the clean-up counts them.
OPTIONS = {"retry": rq.Retry(max=1), "result_ttl": 86_400}
# Deleting a job names three keys, and a block on a cluster can use 100,000.
JOBS_OF_BLOCK = 10_000


def enqueue(queue, batch):
    queue.enqueue_many([queue.prepare_data(bulk_jobs.run, job, **OPTIONS) for job in batch])


def add(queue):
    plan = bulk_jobs.plan()
    due_at = datetime.datetime.fromtimestamp(plan["due_at"], datetime.timezone.utc)
    with queue.connection.pipeline() as pipeline:
        for job in plan["due"]:
            queue.enqueue_at(due_at, bulk_jobs.run, *job, pipeline=pipeline, **OPTIONS)
        pipeline.execute()
    enqueue(queue, plan["ready"])


def work(queue):
    # The default worker forks for each job, which would take most of the time.
    worker = rq.SimpleWorker([queue], connection=queue.connection)
    worker.work(with_scheduler=True, logging_level="WARNING")


def delete(connection, ids):
    with connection.pipeline() as pipeline:
        for job in rq.job.Job.fetch_many(ids, connection=connection):
            job.delete(pipeline=pipeline, remove_from_queue=False)
        pipeline.execute()


def clean(queue):
    plan = bulk_jobs.plan()
    rq.registry.clean_registries(queue)
    finished = queue.finished_job_registry.get_job_ids()
    bulk_jobs.expect("finished jobs", len(finished), len(plan["due"]) + len(plan["ready"]))
    for first in range(0, len(finished), JOBS_OF_BLOCK):
        delete(queue.connection, finished[first:first + JOBS_OF_BLOCK])
    bulk_jobs.expect("finished jobs after deleting them", queue.finished_job_registry.count, 0)
    enqueue(queue, plan["due"])
    bulk_jobs.expect("discarded jobs", queue.empty(), len(plan["due"]))
    queue.delete()


if __name__ == "__main__":
    QUEUE = rq.Queue("jobs", connection=redis.Redis.from_url(os.environ["REDIS_URL"]))
    {"add": add, "work": work, "clean": clean}[sys.argv[1]](QUEUE)
