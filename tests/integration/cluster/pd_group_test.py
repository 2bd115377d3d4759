"""PD as a group of real processes: members join, fail, are replaced and recovered, and mistakes of
the operator are refused. Timestamps are taken with plain gRPC from one address, as old clients do.

usage: run pd_group_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import json
import os
import shutil
import subprocess
import threading
import time
import unittest

from harness import cluster_case, cluster_processes as processes, grpc_client, redis_server
from harness.cluster_processes import PATIENCE_SECONDS, page
from harness.daemons import free_port

KILLS = 30 if os.environ.get("NOKV_TEST_SCALE") == "long" else 3
grpc, messages, relay = None, None, None  # Modules, once they are loaded.


def setUpModule():
    global grpc, messages, relay  # pylint: disable=global-statement
    if grpc_client.missing():
        raise unittest.SkipTest(grpc_client.missing())
    grpc, messages, relay = grpc_client.modules("grpc", "proto.pd_pb2", "proto.relay_pb2")


def call(address, method, request, response_type):
    """One call on a new connection."""
    with grpc.insecure_channel(address, options=[("grpc.use_local_subchannel_pool", 1),
                                                 ("grpc.enable_http_proxy", 0)]) as channel:
        answer = channel.unary_unary(method)(request.SerializeToString(), timeout=10)
    return response_type.FromString(answer)


def timestamp(address, cluster_id):
    return call(address, "/nokv.pd.v1.Pd/Tso", messages.TsoRequest(cluster_id=cluster_id, count=1),
                messages.TsoResponse).first_timestamp


class Timestamps:
    """A thread for each address takes timestamps. Each must be above all that were known before."""

    def __init__(self, addresses, cluster_id):
        self.cluster_id = cluster_id
        self.lock, self.is_over = threading.Lock(), threading.Event()
        self.seen, self.highest, self.wrong = set(), 0, []
        self.counts = dict.fromkeys(addresses, 0)
        self.threads = [threading.Thread(target=self.take, args=(address,)) for address in addresses]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        for thread in self.threads:
            thread.join()

    def take(self, address):
        while not self.is_over.wait(0.01):
            before = self.highest
            try:
                taken = timestamp(address, self.cluster_id)
            except grpc.RpcError as error:
                if error.code().name not in ("UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED"):
                    self.wrong.append(f"{address}: {error}")
                continue
            with self.lock:
                if taken <= before or taken in self.seen:
                    self.wrong.append(f"{address}: {taken} after {before}")
                self.seen.add(taken)
                self.highest = max(self.highest, taken)
                self.counts[address] += 1


class Group(cluster_case.BaseCase):
    def make_cluster(self, pds):
        return self.enter(processes.PlainCluster(cluster_case.PROGRAMS,
                                                 self.enter(redis_server.scratch()), pds=pds))

    def start(self, pds=3):
        """Starts only the PDs."""
        cluster = self.cluster = self.make_cluster(pds)
        for pd in cluster.pds.values():
            pd.start()
        self.wait_for_voters(pds)
        self.cluster_id = int(processes.variables(cluster.metrics_of_pd)["NoKV.Pd"]["cluster_id"], 16)
        return cluster

    def start_store_and_gateway(self):
        self.cluster.join()
        self.cluster.gateway.start()
        self.cluster.wait_until_it_serves()

    def running(self):
        return [self.cluster.pd_addresses[number]
                for number, pd in self.cluster.pds.items() if pd.runs()]

    def wait_for_voters(self, count):
        """Waits until each running member knows the voters, and is ready."""
        self.cluster.wait_for_pd_voters(count)
        for number, pd in self.cluster.pds.items():
            port = self.cluster.metrics_of_pds[number]
            if pd.runs():
                self.wait_for(f"PD {number} is ready", lambda port=port: (
                    processes.metric(port, "nokv_pd_voters") == count and
                    page(port, "/readyz")[0] == 200))

    def wait_for_more(self, timestamps):
        """Waits until each running member has given more timestamps."""
        wanted = {address: timestamps.counts[address] + 10 for address in self.running()}
        self.wait_for("timestamps", lambda: timestamps.wrong or all(
            timestamps.counts[address] >= count for address, count in wanted.items()))
        self.assertEqual(timestamps.wrong[:3], [])

    def nokv(self, *words):
        return subprocess.run([os.path.join(cluster_case.PROGRAMS, "nokv"), *map(str, words)],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=PATIENCE_SECONDS, check=False)

    def ask(self, *words):
        return self.nokv(*words, "--pd-addr", ",".join(self.running()))

    def change(self, *words):
        """Runs `nokv pd-member`. On a busy machine, a member may be silent for a moment."""
        self.wait_for(words, lambda: self.ask("pd-member", *words).returncode == 0 or (
            words[0] == "remove" and words[1] not in self.ids().values()))

    def fails(self, result, *words):
        self.assertEqual(result.returncode, cluster_case.FAILURE, result.stdout + result.stderr)
        for word in words:
            self.assertIn(word, result.stderr)

    def ids(self):
        """The IDs of the members, by the numbers of their processes."""
        members = self.cluster.wait_for_pd_members("members", lambda _: True)
        numbers = {address: number for number, address in self.cluster.pd_addresses.items()}
        return {numbers[member["address"]]: member["id"] for member in members}

    def directory(self, number):
        return os.path.join(self.cluster.folder, processes.pd_name(number))

    def wait_until_silent(self, count):
        for address in self.running():
            self.wait_for("silent members", lambda address=address: count == sum(
                member["is_silent"]
                for member in processes.pd_members(cluster_case.PROGRAMS, address) or []))

    def test_one_pd_with_data_becomes_three_and_is_then_replaced(self):
        cluster = self.start(pds=1)
        self.start_store_and_gateway()
        self.assertEqual(cluster.ask("SET", "kept", "yes"), b"+OK\r\n")
        with Timestamps(self.running(), self.cluster_id) as timestamps:
            self.wait_for_more(timestamps)
            for _ in range(2):
                cluster.add_pd(join=cluster.pd_addresses[1])
            self.wait_for_voters(3)
        self.assertEqual(timestamps.wrong, [])
        self.wait_for("all is well", lambda: self.ask("status").returncode == 0)
        self.assertIn("PD MEMBER", self.ask("status").stdout)
        self.check_relay_and_metrics()

        cluster.pd.kill()
        self.wait_for("the silent member is a problem",
                      lambda: "PROBLEM: PD member 1 at" in self.ask("status").stdout)
        self.change("remove", 1)
        cluster.add_pd(join=cluster.pd_addresses[2])
        self.wait_for_voters(3)
        self.assertEqual(self.ids()[4], 4)
        self.assertGreater(self.wait_for_timestamp(4), timestamps.highest)
        self.wait_for("all is well again", lambda: self.ask("status").returncode == 0)
        cluster.wait_until_it_serves()
        self.assertEqual(cluster.ask("GET", "kept"), b"$3\r\nyes\r\n")

    def wait_for_timestamp(self, number):
        address = self.cluster.pd_addresses[number]
        with Timestamps([address], self.cluster_id) as timestamps:
            self.wait_for("a timestamp", lambda: timestamps.seen or timestamps.wrong)
        self.assertEqual(timestamps.wrong[:3], [])
        return min(timestamps.seen)

    def check_relay_and_metrics(self):
        def refusal(pd, store):
            try:
                return call(pd, "/nokv.relay.v1.Relay/Call",
                            relay.RelayRequest(address=store, timeout_ms=5000),
                            relay.RelayResponse).not_sent
            except grpc.RpcError as error:  # The store may refuse the empty command.
                return "" if error.code().name == "INVALID_ARGUMENT" else str(error)

        for pd in self.running():
            self.wait_for("the relay", lambda pd=pd: not refusal(pd, self.cluster.addresses[1]))
            self.wait_for("the relay refuses", lambda pd=pd: "no store" in refusal(pd, pd))

        def roles():
            pages = [page(port, "/metrics")[1] for port in self.cluster.metrics_of_pds.values()]
            return sorted(("\nnokv_pd_is_leader 1" in text, "\nnokv_pd_regions " in text,
                           "\nnokv_pd_spare_voters 1" in text) for text in pages)

        self.wait_for("metrics", lambda: roles() == [(False, False, True)] * 2 + [(True,) * 3])

    def test_timestamps_keep_their_order_while_the_leader_changes(self):
        cluster = self.start()
        with Timestamps(self.running(), self.cluster_id) as timestamps:
            for _ in range(KILLS):
                self.wait_for_more(timestamps)
                leader = cluster.pds[cluster.pd_leader()]
                leader.kill()
                self.wait_for_more(timestamps)
                leader.start()
                self.wait_for_voters(3)
            for number, member in self.ids().items():
                self.wait_for("the transfer", lambda member=member, number=number: (
                    self.ask("pd-member", "transfer", member).returncode == 0 and
                    cluster.pd_leader() == number))
                self.wait_for_more(timestamps)
            self.assertEqual(cluster.pds[cluster.pd_leader()].stop(), 0)
            self.wait_for_more(timestamps)
        self.assertEqual(timestamps.wrong, [])

    def set_restore(self, **change):
        """Makes the change through a member that doesn't lead, and waits for the stores."""
        def is_confirmed():
            leader = self.cluster.pd_addresses[self.cluster.pd_leader()]
            follower = next(address for address in self.running() if address != leader)
            try:
                return not call(follower, "/nokv.pd.v1.Pd/SetRestore",
                                messages.SetRestoreRequest(**change),
                                messages.SetRestoreResponse).unconfirmed_store_ids
            except grpc.RpcError:
                return False
        self.wait_for("the stores confirm", is_confirmed)

    def check_closed(self, gateway_metrics):
        self.wait_for("LOADING", lambda: "LOADING NoKV: the cluster is closed" in str(
            processes.ask(self.cluster.port, "GET", "served")))
        self.wait_for("/readyz", lambda: "is closed" in page(gateway_metrics, "/readyz")[1])
        self.wait_for("the status", lambda: "not complete: backup 3" in self.ask("status").stderr)
        self.wait_for("the metric", lambda: any(processes.metric(port, "nokv_pd_restore_running")
                                                for port in self.cluster.metrics_of_pds.values()))

    def test_each_member_passes_on_the_calls_for_monitoring(self):
        self.start()
        for number, address in enumerate(self.running(), 1):
            report = {"process": number, "address": f"gateway-{number}:6379"}
            call(address, "/nokv.pd.v1.Pd/GatewayHeartbeat",
                 messages.GatewayHeartbeatRequest(report=report), messages.GatewayHeartbeatResponse)
            overview = call(address, "/nokv.pd.v1.Pd/GetOverview", messages.OverviewRequest(),
                            messages.OverviewResponse)
            self.assertNotEqual(overview.pd_process, 0)
            with self.assertRaises(grpc.RpcError) as refusal:
                call(address, "/nokv.pd.v1.Pd/CheckStoreStop", messages.StoreStopRequest(store_id=9),
                     messages.StoreStopResponse)
            self.assertEqual(refusal.exception.code().name, "NOT_FOUND")

    def test_a_closed_cluster_and_the_last_backup_outlast_the_leader(self):
        cluster = self.start()
        gateway_metrics = free_port()
        cluster.gateway.command += ["--metrics-addr", f"127.0.0.1:{gateway_metrics}"]
        self.start_store_and_gateway()
        backup = {"snapshot_ts": timestamp(self.running()[0], self.cluster_id), "size_bytes": 5}
        call(self.running()[0], "/nokv.pd.v1.Pd/NoteBackup",
             messages.NoteBackupRequest(cluster_id=self.cluster_id, backup=backup),
             messages.NoteBackupResponse)
        self.set_restore(begin={"id": 7, "source": "3", "description": "backup 3"})
        self.check_closed(gateway_metrics)

        cluster.pds[cluster.pd_leader()].kill()
        cluster.gateway.kill()
        cluster.gateway.start()
        self.check_closed(gateway_metrics)
        self.wait_for("the last backup", lambda: any(
            processes.metric(port, "nokv_pd_last_backup_timestamp_seconds") ==
            (backup["snapshot_ts"] >> 18) // 1000 for port in cluster.metrics_of_pds.values()))

        cluster.join()
        self.wait_for("a new store", lambda: any(
            processes.metric(port, 'nokv_pd_stores{state="up"}') == 2
            for port in cluster.metrics_of_pds.values()))
        self.set_restore()  # It confirms the restore too.
        self.assertLess(len(cluster.gateway.end_of_log(100).splitlines()), 20)

        self.set_restore(end_id=7)
        cluster.wait_until_it_serves()
        self.wait_for("the gateway is ready", lambda: page(gateway_metrics, "/readyz")[0] == 200)

    def test_a_removed_leader_ends(self):
        cluster = self.start()
        number = cluster.pd_leader()
        self.change("remove", self.ids()[number])
        removed = cluster.pds[number]
        for _ in range(2):
            self.assertEqual(removed.process.wait(PATIENCE_SECONDS), 0, removed.end_of_log())
            self.assertIn("removed", removed.end_of_log(3))
            removed.start()
        removed.kill()
        self.wait_for_timestamp(number % 3 + 1)

    def test_without_a_majority_reads_continue_and_writes_name_the_cause(self):
        cluster = self.start()
        self.start_store_and_gateway()
        self.assertEqual(cluster.ask("SET", "kept", "yes"), b"+OK\r\n")
        ids = self.ids()
        for number in (1, 2):
            cluster.pds[number].kill()
        self.wait_until_silent(2)
        self.wait_for("not ready", lambda: "majority" in page(cluster.metrics_of_pds[3], "/readyz")[1])
        with self.assertRaises(grpc.RpcError) as refused:
            timestamp(cluster.pd_addresses[3], self.cluster_id)
        self.assertEqual(refused.exception.code().name, "UNAVAILABLE")
        self.assertIn("majority", refused.exception.details())
        self.wait_for("the write names the cause",
                      lambda: b"majority" in cluster.ask("SET", "kept", "no"))
        self.wait_for("the read", lambda: cluster.ask("GET", "kept") == b"$3\r\nyes\r\n")
        shown = self.ask("status", "--json")
        self.fails(shown, "nothing can be written")
        self.assertIn(f"PD member {ids[2]} at {cluster.pd_addresses[2]} is silent (unreachable)",
                      json.loads(shown.stdout)["problems"])
        self.fails(self.ask("pd-member", "remove", ids[1]), "majority", "recover")

        cluster.pds[2].start()
        cluster.wait_until_it_serves()

    def test_recovery_after_two_are_lost_repeats_no_timestamp_and_no_id(self):
        def new_id(address):
            request = messages.AllocIdRequest(cluster_id=self.cluster_id, count=50_000)
            deadline = time.monotonic() + PATIENCE_SECONDS
            while True:
                try:
                    return call(address, "/nokv.pd.v1.Pd/AllocID", request,
                                messages.AllocIdResponse).first_id
                except grpc.RpcError:  # A busy machine may cause an election.
                    if time.monotonic() > deadline:
                        raise

        cluster = self.start()
        recover = ["pd-member", "recover", "--workdir", self.directory(3)]
        self.fails(self.nokv(*recover), "stopped")
        cluster.pds[3].kill()
        before = cluster_case.checksums(self.directory(3))
        self.fails(self.nokv(*recover), "still runs")
        self.assertEqual(cluster_case.checksums(self.directory(3)), before)
        with Timestamps(self.running(), self.cluster_id) as timestamps:  # The survivor misses these.
            self.wait_for_more(timestamps)
            last_id = new_id(cluster.pd_addresses[1]) + 49_999
            for number in (1, 2):
                cluster.pds[number].kill()

        recovered = self.nokv(*recover, "--json")
        self.assertEqual(recovered.returncode, 0, recovered.stderr)
        self.assertIn("waiting 11 s", recovered.stderr)
        cluster.pds[3].start()
        self.assertGreater(self.wait_for_timestamp(3), timestamps.highest)
        self.assertGreater(new_id(cluster.pd_addresses[3]), last_id)
        self.assertEqual(self.ids(), {3: json.loads(recovered.stdout)["member_id"]})
        for _ in range(2):
            cluster.add_pd(join=cluster.pd_addresses[3])
        self.wait_for_voters(3)

    def test_a_pd_with_data_does_not_join_another_cluster(self):
        other = self.start(pds=1)
        cluster = self.start(pds=1)
        self.assertEqual(cluster.pd.stop(), 0)
        self.fails(self.nokv(*cluster.pd.command[1:], "--join", other.pd_address),
                   "cluster", other.pd_address)
        self.fails(self.nokv("pd", "--workdir", self.directory(2), "--addr", cluster.pd_address,
                             "--cluster-id", "abc", "--join", other.pd_address), "0000000000000abc")
        self.assertEqual(len(processes.pd_members(cluster_case.PROGRAMS, other.pd_address)), 1)
        cluster.pd.start()
        self.wait_for_timestamp(1)

    def test_an_emptied_member_and_a_removal_that_breaks_the_majority_are_refused(self):
        cluster = self.start()
        ids = self.ids()
        cluster.pds[1].kill()
        shutil.rmtree(self.directory(1))
        self.wait_until_silent(1)
        self.wait_for_timestamp(2)
        self.fails(self.ask("pd-member", "remove", 9), "no member 9", "pd-member list")
        self.wait_for("the refusal", lambda: f"majority needs member {ids[2]}"
                      in self.ask("pd-member", "remove", ids[2]).stderr)
        self.fails(self.ask("pd-member", "transfer", ids[1]))

        self.fails(self.nokv(*cluster.pds[1].command[1:]), f"pd-member remove {ids[1]}")
        self.fails(self.nokv("pd", "--workdir", self.directory(1), "--addr", cluster.pd_addresses[1]),
                   f"pd-member remove {ids[1]}")
        self.assertEqual(self.ids(), ids)

        self.change("remove", ids[1])
        cluster.pds[1].start()
        self.wait_for_voters(3)
        self.assertEqual(self.ids(), {**ids, 1: 4})


if __name__ == "__main__":
    cluster_case.main(__doc__)
