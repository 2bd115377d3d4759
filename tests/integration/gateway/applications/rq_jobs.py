"""Adds jobs to a queue of RQ, or is a worker. The README describes the jobs.

Usage: rq_jobs.py add|work
"""

import datetime
import os
import sys

import redis
import rq
from redis.backoff import ExponentialBackoff
from redis.retry import Retry

import jobs


def add(queue):
    def add_one(number, delay_seconds):
        retry = rq.Retry(max=1, interval=1)
        if delay_seconds:
            queue.enqueue_in(datetime.timedelta(seconds=delay_seconds), jobs.run, number, retry=retry)
        else:
            queue.enqueue(jobs.run, number, retry=retry)

    jobs.add_all(add_one, redis.RedisError)


def work(queue):
    rq.Worker([queue], connection=queue.connection).work(with_scheduler=True, logging_level="WARNING")


if __name__ == "__main__":
    # RQ's scheduler ends if it loses the connection, and the worker starts it again only after 10 minutes.
    CONNECTION = redis.Redis.from_url(
        os.environ["REDIS_URL"], retry=Retry(ExponentialBackoff(cap=1, base=0.05), 20),
        retry_on_error=[redis.ConnectionError, OSError])
    {"add": add, "work": work}[sys.argv[1]](rq.Queue("jobs", connection=CONNECTION))
