"""The scrub of PD and of an embedded gateway finds damage that no client has met.

Usage: run scrub_test PROGRAMS
"""

import glob
import json
import os
import random

from harness import cluster_case, cluster_operator, cluster_processes as processes, redis_server
from harness.daemons import wait_until
from tools import gateway_api_test

OFTEN = ["--scrub-interval", "1s"]
LAST_PASS = "nokv_scrub_last_pass_timestamp_seconds"


def damage(directory, text, pattern="0*"):
    """Flips a bit of `text` in each file that has it. Returns the names of these files."""
    names = []
    for path in glob.glob(os.path.join(directory, pattern)):
        with open(path, "r+b") as file:
            if (at := file.read().find(text)) >= 0:
                os.pwrite(file.fileno(), bytes([text[0] ^ 1]), at)
                names.append(os.path.basename(path))
    return names


class Embedded(gateway_api_test.Case):
    def test_a_damaged_value_is_reported_and_never_returned(self):
        directory = redis_server.workdir(self.scratch)
        gateway = self.start_gateway("--workdir", directory, "--durability", "L2", *OFTEN)
        client = self.connect()
        bad, good = (random.Random(seed).randbytes(10_000) for seed in (1, 2))
        client.ask("SET", "bad", bad)
        client.ask("SET", "good", good)
        name, = damage(directory, bad[5_000:5_100])
        finding = f"the database has damage in 1 file, last found in {name}"
        wait_until(finding, lambda: finding in self.findings())
        self.assertEqual(processes.metric(self.http, "nokv_scrub_damaged_files"), 1)
        self.assertIn(name, gateway.end_of_log())
        self.assertEqual(client.ask("GET", "bad")[:1], b"-")
        self.assertEqual(client.ask("GET", "good"), redis_server.bulk(good))


class Cluster(cluster_operator.OperatorCase):
    def answer(self):
        return json.loads(self.nokv("status", "--json").stdout)["answers"]["last_scrub"]

    def test_the_status_has_the_scrubs_of_stores_and_of_a_member_of_pd(self):
        cluster = self.start(pd_flags=OFTEN, store_flags=["--compare-interval", "2s"], pds=3)
        cluster.wait_for_pd_voters(3)
        self.wait_for("a pass of each process", lambda: self.answer()["detail"] == "no damage found")
        first = processes.metric(cluster.metrics_of_store[1], LAST_PASS)
        self.wait_for("another pass of a store",
                      lambda: processes.metric(cluster.metrics_of_store[1], LAST_PASS) > first)

        self.wait_for("another member leads", lambda: self.nokv("pd-member", "transfer", 2).returncode == 0)
        address = cluster.topology["stores"][0]["addr"].encode()
        self.assertTrue(damage(os.path.join(cluster.folder, processes.pd_name(1)), address))
        self.wait_for("the damage", lambda: self.answer()["detail"].startswith("PD member 1 "))
        self.assertEqual(cluster.ask("SET", "a", "1"), b"+OK\r\n")


if __name__ == "__main__":
    cluster_case.main(__doc__)
