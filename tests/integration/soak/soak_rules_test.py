"""Checks the soak test's plan and judgements, without processes.

usage: run soak_rules_test [unittest arguments]
"""

import contextlib
import io
import itertools
import tempfile
import unittest
from unittest import mock

import soak_rules as rules
from harness.daemons import Failure
from soak_journal import REPEATS_SHOWN, Journal, WrongAnswer

SECONDS = 7200


def verdict(name, line):
    trend = rules.trend(name, [(at, line(at)) for at in range(0, SECONDS, 2)], SECONDS)
    return trend.misses_goal, trend.keeps_rising


class Trends(unittest.TestCase):
    def test_warming_up_saw_teeth_and_spikes_are_no_drift(self):
        for line in (lambda at: min(at, 1800), lambda at: 500 + at % 400, lambda at: 900 if at > 7000 else 100):
            self.assertEqual(verdict("memory/a", line), (False, False))

    def test_a_leak_is_found_also_within_the_goal_and_below_saw_teeth(self):
        self.assertEqual(verdict("memory/a", lambda at: 100 + at / 200 + at % 50), (False, True))
        self.assertEqual(verdict("disk/a", lambda at: 1000 + at), (True, True))
        self.assertEqual(verdict("descriptors/a", lambda at: 50 + at // 100), (False, True))

    def test_one_step_misses_the_goal_but_does_not_keep_rising(self):
        self.assertEqual(verdict("memory/a", lambda at: 130 if at > 4500 else 100), (True, False))

    def test_the_rate_may_fall_by_a_fifth(self):
        for last, misses in ((81, False), (79, True)):
            self.assertEqual(verdict("rate/a", lambda at: last if at > 5400 else 100), (misses, False))

    def test_a_line_that_ends_early_has_no_verdict(self):
        self.assertIsNone(rules.trend("rate/a", [(at, 1) for at in range(5000)], SECONDS))


class Plans(unittest.TestCase):
    def rounds(self, seconds, seed):
        return list(itertools.islice(rules.plan(range(90), "abcde", seconds, seed), seconds // rules.ROUND_SECONDS))

    def test_ten_minutes_have_each_fault_and_operation(self):
        rounds = self.rounds(600, 1)
        self.assertEqual({name for each in rounds for name in (*each.brief, each.operation)}, {*range(90), *"abcde"})

    def test_in_two_hours_each_fault_also_lasts(self):
        self.assertEqual({each.lasting for each in self.rounds(SECONDS, 1)}, set(range(90)))

    def test_the_seed_decides(self):
        self.assertEqual(self.rounds(600, 1), self.rounds(600, 1))
        self.assertNotEqual(self.rounds(600, 1), self.rounds(600, 2))


class Answers(unittest.TestCase):
    def test_a_stale_or_lost_record_is_refused(self):
        for version in (0, 1, 2, 3):
            versions = rules.Versions(1)
            for written in (1, 2):
                versions.write(0, written, mock.Mock())
            self.assertEqual(versions.accept(0, version), version == 2)

    def test_a_write_without_an_answer_may_apply_late_but_only_once(self):
        versions = rules.Versions(1)
        self.assertRaises(OSError, versions.write, 0, 1, mock.Mock(side_effect=OSError))
        versions.write(0, 2, mock.Mock())
        self.assertEqual([versions.accept(0, each) for each in (2, 1, 1, 2, 1)], [True, True, True, False, False])

    def test_the_status_is_false_only_if_it_stays_silent_while_clients_wait(self):
        self.assertTrue(rules.is_falsely_well(100, complained_at=60, served_at=60))
        self.assertFalse(rules.is_falsely_well(100, complained_at=90, served_at=0))
        self.assertFalse(rules.is_falsely_well(100, complained_at=0, served_at=90))

    def test_the_run_goes_on_after_findings_and_repeats_hide_no_other(self):
        with tempfile.TemporaryDirectory() as folder, contextlib.redirect_stdout(io.StringIO()):
            journal = Journal(folder)
            for error in [*map(Failure, range(1000)), WrongAnswer(), KeyError()]:
                with journal.going_on("a step"):
                    raise error
        self.assertEqual([each.kind for each in journal.findings],
                         ["stall"] * REPEATS_SHOWN + ["wrong answer", "unexpected error"])


if __name__ == "__main__":
    unittest.main()
