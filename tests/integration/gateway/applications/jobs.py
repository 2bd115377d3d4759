"""What the jobs of the queues in Python do. The README describes it."""

import logging
import os
import time


class FirstAttempt(Exception):
    """The job succeeds when it begins again."""


def path(name):
    return os.path.join(os.environ["JOBS"], name)


def noted(name):
    with open(path(name), encoding="utf-8") as file:
        return [int(line) for line in file]


def note(name, number):
    with open(path(name), "a", encoding="utf-8") as file:
        file.write(f"{number}\n")


def run(number):
    note("begun", number)
    fails = number % 4 == 3 and noted("begun").count(number) == 1
    if fails:
        raise FirstAttempt(number)
    note("done", number)


def add_all(add, errors):
    """Calls add(number, delay_seconds) for each wanted job, and again if it raises one of these errors."""
    number = 0
    while True:
        if number >= noted("wanted")[0]:
            time.sleep(0.02)
            continue
        try:
            add(number, 1 if number % 4 == 1 else 0)
        except errors:
            logging.exception("job %d", number)
            time.sleep(0.1)
            continue
        note("added", number)
        number += 1
