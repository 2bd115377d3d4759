"""What the bulk jobs of the queues in Python do. The README describes it."""

import hashlib
import json
import os

import jobs


def plan():
    with open(jobs.path("plan.json"), encoding="utf-8") as file:
        return json.load(file)


def run(number, text):
    if number % 10 == 3 and not os.path.exists(jobs.path(f"failed-{number}")):
        jobs.note(f"failed-{number}", number)
        raise jobs.FirstAttempt(number)
    jobs.note("done", f"{number} {hashlib.sha256(text.encode()).hexdigest()}")


def expect(what, found, wanted):
    if found != wanted:
        raise AssertionError(f"{what}: {found!r} instead of {wanted!r}")
