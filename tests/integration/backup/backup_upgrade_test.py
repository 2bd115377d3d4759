"""Old and new programs take turns at one directory of backups.

usage: run backup_upgrade_test FOLDER_OF_NEW_PROGRAMS FOLDER_OF_OLD_PROGRAMS [unittest arguments]
"""

import json
import os
import subprocess
import sys

import redis

from harness import cluster_case, cluster_processes as processes, redis_data, redis_server


class OldBackups(cluster_case.BaseCase):
    def setUp(self):
        self.root = self.enter(redis_server.scratch())

    def backup(self, programs, *words):
        return json.loads(subprocess.check_output(
            [f"{programs}/nokv", "backup", *words, "--backups", f"{self.root}/backups", "--json"]))

    def gateway(self, programs, name):
        gateway = redis_server.Nokv(f"{programs}/nokv-redis", f"{self.root}/{name}", "--memory", "64MiB")
        self.addCleanup(gateway.kill)
        return gateway

    def take_turns(self, port, *source):
        new = cluster_case.PROGRAMS
        redis_data.fill(redis.Redis(port=port), 1, 200, large=False)
        expected = redis_data.content(port, True)
        for number, (writer, reader) in enumerate([(OLD, new), (new, OLD)], start=1):
            created = self.backup(writer, "create", *source, "--keep", "1")
            self.backup(reader, "verify")
            self.backup(reader, "restore", str(number), "--to", f"{self.root}/{number}")
            found = redis_data.content(self.gateway(reader, number).port, True)
            self.assertEqual(redis_data.differences(expected, found), [])
        self.assertEqual(created["deleted"], [1])
        self.assertLess(created["copied_bytes"], created["size_bytes"] / 2)

    def test_of_a_cluster(self):
        self.cluster = self.enter(processes.Cluster(OLD, f"{self.root}/cluster", 1))
        self.cluster.start(version=4)
        self.take_turns(self.cluster.port, "--pd-addr", self.cluster.pd_address)

    def test_of_an_embedded_database(self):
        self.take_turns(self.gateway(OLD, "db").port, "--workdir", f"{self.root}/db")


class OldFollower(cluster_case.BaseCase):
    def holds(self):
        self.cluster.ask("INCR", "tick")
        return [each["follower"] for each in self.cluster.shown("status")["continuous_backups"]]

    def test_a_new_follower_continues_its_changes_and_replaces_its_hold(self):
        root = self.enter(redis_server.scratch())
        self.cluster = self.enter(processes.Cluster(cluster_case.PROGRAMS, f"{root}/cluster", 1)).start()
        place = ["--backups", f"{root}/backups"]
        for name, programs in (("old", OLD), ("new", cluster_case.PROGRAMS)):
            follower = self.cluster.daemon(name, ["nokv", "backup", "follow", *place, *self.cluster.pd_flags])
            follower.command[0] = f"{programs}/nokv"
            self.cluster.add(follower)
            self.wait_for("its hold is the only one", lambda: list(map(bool, self.holds())) == [name == "new"])
            self.assertEqual(follower.stop(), 0)
        listed = json.loads(subprocess.check_output([f"{OLD}/nokv", "backup", "list", *place, "--json"]))
        self.assertEqual((len(listed["backups"]), len(listed["restorable"])), (1, 1))


if __name__ == "__main__":
    OLD = os.path.abspath(sys.argv.pop(2)) if len(sys.argv) > 2 else sys.exit(__doc__)
    cluster_case.main(__doc__)
