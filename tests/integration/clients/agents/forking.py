"""Uses one database before and after forks: as an application of Gunicorn with --preload, or as a program that
forks while its threads make calls."""

import multiprocessing
import os
import threading

import nokv

db = nokv.connect(os.environ["STORE"], timeout=120).with_prefix(__name__)
db.put("count", "0")  # Now the parent has spare write IDs, which no child may use.


def application(_, start_response):
    start_response("200 OK", [])
    return [b"%d" % db.add("count", 1)]


def count(times):
    for _ in range(times):
        db.add("count", 1)
        assert list(db.scan("count"))


if __name__ == "__main__":
    for key in "abcdefgh":
        db.put("row/" + key, bytes(1 << 20))
    rows = db.scan("row/")
    next(rows)
    context = multiprocessing.get_context("fork")
    workers = [*(threading.Thread(target=count, args=(50,)) for _ in range(2)),
               *(context.Process(target=count, args=(10,), daemon=True) for _ in range(10))]
    for worker in workers:
        worker.start()
        count(1)
    for worker in workers:
        worker.join(60)
        assert getattr(worker, "exitcode", 0) == 0, worker
    assert (len(list(rows)), db.get("count")) == (7, b"212")
