"""Runs the recipes of "Replacing a disk or a machine" in docs/operate/stores.md.

usage: run replaced_disk_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import os
import shutil

from harness import cluster_case, cluster_operator, cluster_processes as processes

KEYS = [f"key:{n}" for n in range(50)]


class ReplacedDisk(cluster_operator.OperatorCase):
    def fill(self):
        self.cluster.wait_until_stores_are_ready()
        self.cluster.wait_until_it_serves(KEYS)
        self.succeeds("region", "pause")

    def check_all_is_well(self):
        self.wait_for("all keys", lambda: self.cluster.ask("EXISTS", *KEYS) == b":%d\r\n" % len(KEYS))
        self.wait_for("all is well", lambda: not any(map(self.status().get, ("problems", "warnings"))))

    def directory(self, machine):
        return os.path.join(self.cluster.folder, f"store-{machine}")

    def unmount(self, machine):
        self.cluster.stores[machine].kill()
        os.rename(self.directory(machine), self.directory(machine) + ".volume")
        self.cluster.stores[machine].start()

    def mount(self, machine):
        self.cluster.stores[machine].kill()
        shutil.rmtree(self.directory(machine))
        os.rename(self.directory(machine) + ".volume", self.directory(machine))
        self.cluster.stores[machine].start()

    def await_ready(self, machine):
        self.wait_for(f"machine {machine} is ready", lambda: self.is_ready(machine))

    def await_reason(self, machine, reason):
        port = self.cluster.metrics_of_store[machine]
        self.wait_for(reason, lambda: reason in processes.page(port, "/readyz")[1])
        self.assertFalse(self.is_ready(machine))

    def test_disks_are_emptied_in_turn_and_one_returns(self):
        self.start_without_topology(3)
        self.fill()
        for step, machine in [(self.unmount, 1), (self.mount, 1), (self.unmount, 2)]:
            step(machine)
            self.await_ready(machine)
        self.check_all_is_well()
        for store in self.status()["stores"]:
            if store["state"] == "silent":
                self.succeeds("store", "forget", store["id"])
        self.assertEqual(len(self.status()["stores"]), 3)

    def test_all_volumes_are_missing_and_return(self):
        self.start_without_topology(3)
        self.fill()
        for machine in self.cluster.stores:
            self.unmount(machine)
        for machine in self.cluster.stores:
            self.await_reason(machine, "this store replaces store")
        self.wait_for("a problem", lambda: self.status()["problems"])
        for machine in self.cluster.stores:
            self.mount(machine)
        self.cluster.wait_until_stores_are_ready()
        self.check_all_is_well()

    def test_a_machine_with_a_new_address_waits_also_after_restarts(self):
        cluster = self.start_without_topology(3)
        self.fill()
        cluster.stores[3].kill()
        cluster.join()
        self.await_reason(4, "this store is new")
        cluster.pd.kill()
        self.assertEqual(cluster.stores[4].stop(), 0)
        cluster.stores[4].start()
        self.await_reason(4, "has not admitted")
        cluster.pd.start()
        self.await_ready(4)
        cluster.stores[1].kill()
        cluster.wait_until_it_serves()
        cluster.stores[1].start()
        self.check_all_is_well()

    def test_a_new_disk_with_a_topology_file(self):
        cluster = self.start()
        self.fill()
        self.unmount(3)
        store = cluster.stores[3]
        self.assertEqual(store.process.wait(self.patience_seconds), 1)
        self.assertIn("needs a new ID", store.end_of_log())
        cluster.topology["stores"][2]["store_id"] = 4
        cluster.write_config()
        store.command[store.command.index("--store-id") + 1] = "4"
        store.start()
        self.await_ready(3)
        self.wait_for("the old replicas are gone", lambda: self.are_on(1, 2, 4))
        self.succeeds("store", "forget", 3)
        for daemon in cluster.daemons():
            self.assertEqual(daemon.stop(), 0)
        cluster.start()
        self.check_all_is_well()


if __name__ == "__main__":
    cluster_case.main(__doc__)
