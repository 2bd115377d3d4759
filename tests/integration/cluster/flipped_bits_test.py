"""Bits flip at random places of one store's files while clients work. No client gets a wrong value,
and in the end all stores in service have intact files and equal replicas.

usage: run flipped_bits_test FOLDER_OF_PROGRAMS [unittest arguments]

The cluster has 16 MiB of values, or 1 GiB with NOKV_TEST_SCALE=long. NOKV_TEST_MIB sets another size.
"""

import contextlib
import os
import random
import subprocess
import time

from harness import cluster_case, cluster_load as load, cluster_operator, cluster_processes as processes

IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
DATA_BYTES = int(os.environ.get("NOKV_TEST_MIB", 1024 if IS_LONG else 16)) << 20
ROUNDS, BITS_PER_ROUND = 5, 10
BAD = 1  # The store with the bad disk.


def flip_bit(directory):
    """Flips a random bit of the database's files. False if it has hit space without data."""
    with contextlib.suppress(FileNotFoundError):  # The store deletes files meanwhile.
        files = [entry for entry in os.scandir(directory) if entry.is_file()]
        chosen = random.choices(files, [entry.stat().st_size for entry in files])[0]
        offset = random.randrange(chosen.stat().st_size)
        with open(chosen.path, "r+b") as file:
            old = os.pread(file.fileno(), 64, offset)
            if any(old):
                os.pwrite(file.fileno(), bytes([old[0] ^ 1 << random.randrange(8)]), offset)
                print(f"flipped a bit of {chosen.name} at {offset}")
                return True
    return False


class FlippedBits(cluster_operator.OperatorCase):
    patience_seconds = 1200 if IS_LONG else 120

    def directory(self, store):
        return os.path.join(self.cluster.folder, f"store-{store}")

    def scrub(self, name):
        return processes.metric(self.cluster.metrics_of_store[BAD], f"nokv_scrub_{name}")

    def has_ended(self):
        """Whether a bit has hit the store's own records. Then the store must say what to do."""
        store = self.cluster.stores[BAD]
        if store.has_failed():
            self.assertIn("replace it", store.end_of_log())
            store.kill()
        return not store.runs()

    def wait_for_repair(self):
        for _ in range(2):  # The first pass may have begun before the last flip.
            since = time.time()
            self.wait_for("a pass of the scrub", lambda: self.has_ended() or
                          self.scrub("last_pass_timestamp_seconds") > since)
        self.wait_for("no damaged file",
                      lambda: self.has_ended() or self.scrub("damaged_files") == 0)

    def replace_store(self):
        print("the store has ended, and is replaced")
        del self.cluster.stores[BAD]
        self.cluster.add_store(4)
        self.wait_for("the store is decommissioned",
                      lambda: self.nokv("store", "decommission", BAD).returncode == 0)

    def test_flipped_bits_reach_no_client_and_are_repaired(self):
        cluster = self.start(store_flags=["--compare-interval", "5s"], slot_regions=3)
        values = load.Values(cluster.port, "values", DATA_BYTES).write()
        self.succeeds("region", "pause")
        writers = [load.Writer(cluster.port, f"writer-{n}") for n in range(2)]
        for writer in writers:
            writer.start()
            self.addCleanup(writer.stop)
        for _ in range(ROUNDS):
            for _ in range(BITS_PER_ROUND):
                while not flip_bit(self.directory(BAD)):
                    pass
            values.check()
        for writer in writers:
            writer.stop()
        self.wait_for_repair()
        if self.has_ended():
            self.replace_store()
        else:
            self.assertGreater(self.metric(BAD, "copied_in_bytes_total"), 0)

        self.wait_for("full redundancy", lambda: self.are_on(*cluster.stores))
        self.wait_for("equal replicas", lambda: self.nokv("region", "compare").returncode == 0)
        for store in cluster.stores:
            self.assertEqual(self.metric(store, "replicas_different_total"), 0)
        values.check()
        with contextlib.closing(cluster.connect()) as client:
            self.assertEqual([wrong for writer in writers for wrong in writer.check(client)], [])
        for number, store in cluster.stores.items():
            self.assertEqual(store.stop(), 0, store.end_of_log())
            verified = subprocess.run(
                [os.path.join(cluster.programs, "nokv"), "verify", "--workdir", self.directory(number)],
                capture_output=True, text=True, timeout=self.patience_seconds, check=False)
            self.assertEqual(verified.returncode, 0, verified.stdout + verified.stderr)


if __name__ == "__main__":
    cluster_case.main(__doc__)
