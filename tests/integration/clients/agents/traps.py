"""Checks traps that only Python has. Arguments: a store with TLS, and its CA."""

import math
import os
import sys
import time
import unittest
from datetime import datetime, timedelta, timezone
from unittest import mock

import nokv

os.environ["TZ"] = "EST5"
time.tzset()
db = nokv.connect(sys.argv[1], tls=nokv.Tls(sys.argv[2]), connect_timeout=60).with_prefix("python/")


class Traps(unittest.TestCase):
    def test_wrong_types_are_refused(self):
        self.assertRaises(TypeError, db.run, print, serializable=None)
        self.assertRaises(TypeError, db.scan, reverse="false")
        self.assertRaises(TypeError, db.scan, limit=2.5)
        self.assertRaises(TypeError, db.add, "a", True)
        self.assertRaises(TypeError, db.put, "a", "1", ttl=True)
        self.assertRaises(TypeError, db.compare_and_set, "a", False, "1")
        self.assertRaises(TypeError, db.snapshot, timedelta(seconds=1))
        self.assertRaises(TypeError, db.snapshot().keep, None)

    def test_a_timeout_is_a_duration(self):
        for wrong in (math.nan, -1, time.time() + 5):
            self.assertRaises(nokv.InvalidArgument, db.lock, "a", timeout=wrong)

    def test_a_time_with_two_meanings_is_refused(self):
        self.assertRaisesRegex(nokv.InvalidArgument, "time zone", db.snapshot, datetime.now())
        db.snapshot(datetime.now(timezone.utc))

    def test_a_release_before_the_acquisition_does_not_end_the_renewals(self):
        lock = db.lock("early", ttl=600)
        lock.release()
        with lock:
            self.assertTrue(lock.held)
        self.assertRaises(nokv.InvalidArgument, lock.acquire)

    def test_a_lock_is_lost_for_good_after_a_suspension(self):
        with db.lock("suspended", ttl=600) as lock:
            with mock.patch("time.time", return_value=time.time() + 600):
                self.assertFalse(lock.held)
            self.assertFalse(lock.held)


unittest.main(argv=sys.argv[:1])
