"""Three stores and two gateways, each with default flags in a cgroup of 512 MiB, get ten times as many
clients as saturate them. No process may be killed, no leader may lose its region by a timeout, and the
cluster must recover. Needs root to limit the memory.

Each workload first runs alone, to compare its rate under overload with its peak. Then all run together:
for 5 minutes with NOKV_TEST_SCALE=long. Rates and times are printed, not asserted.

Usage: run overload_test PROGRAMS [unittest arguments]
"""

import concurrent.futures
import os
import resource
import time

import overload_clients as clients
from harness import cluster_case, cluster_processes as processes, gateway_case, grpc_client, memory_group

MIB = 1 << 20
MEMORY_BYTES = 512 * MIB
IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
STEP_SECONDS, ALONE_SECONDS, TOGETHER_SECONDS = (3, 12, 300) if IS_LONG else (0.7, 3, 12)
OVERLOAD = 10
SATURATED_SHARE = 0.9       # Of the peak rate.
TOGETHER_CLIENTS_MIN = 600  # Of each workload. Their large values don't fit into a cgroup.
ALONE_BURST_BYTES, TOGETHER_BURST_BYTES = 1024 * MIB, 128 * MIB

WORKLOADS = [
    clients.Workload("Redis, small", False, (100,), 100, (16, 64, 256)),
    # A gateway stores the larger strings in pieces.
    clients.Workload("Redis, large", False, (400_000, 2_000_000), 16, (4, 16, 64)),
    clients.Workload("gRPC, small", True, (100,), 100, (8, 32, 128)),
    clients.Workload("gRPC, large", True, (400_000, 2_000_000), 16, (4, 16, 64)),
]


def own_mib(daemon):
    """The memory without mapped files, which the kernel can take back. 0 after the process has ended."""
    with open(f"/proc/{daemon.process.pid}/status", encoding="utf-8") as file:
        return sum(int(line.split()[1]) >> 10 for line in file if line.startswith("RssAnon"))


class Overload(cluster_case.Case):
    def setUp(self):
        if reason := memory_group.missing() or grpc_client.missing():
            self.skipTest(reason)
        files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if files_max < 4096:
            self.skipTest(f"this process may open only {files_max} files")
        resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
        groups = [self.enter(memory_group.MemoryGroup(str(number), MEMORY_BYTES)) for number in range(5)]
        super().setUp()
        cluster = self.cluster
        second, port = cluster.new_gateway("gateway-2")
        self.ports = [cluster.port, port]
        self.addCleanup(second.kill)
        self.limited = [*cluster.stores.values(), cluster.gateway, second]
        for daemon, group in zip(self.limited, groups):
            daemon.command = group.limited(daemon.command)
        second.start()
        cluster.start().wait_until_stores_are_ready()
        for port in self.ports:
            gateway_case.wait_until_it_stores_large_values(port)
        self.pool = self.enter(concurrent.futures.ProcessPoolExecutor(len(WORKLOADS)))

    def tearDown(self):
        for daemon in [self.cluster.pd, *self.limited]:
            print(daemon.end_of_log(5), "" if daemon.runs() else f"exit code {daemon.process.returncode}")

    def submit(self, function, workload, *arguments):
        stores = [store["addr"] for store in self.cluster.topology["stores"]]
        return self.pool.submit(function, workload, stores if workload.is_grpc else self.ports, *arguments)

    def elections(self):
        name = "nokv_store_elections_after_timeout_total"
        ports = self.cluster.metrics_of_store.values()
        for port in ports:
            self.assertIn(name, processes.page(port, "/metrics")[1])
        return sum(processes.metric(port, name) for port in ports)

    def recover(self):
        """Returns the seconds until each gateway stores a large value in each region, and all is well."""
        start = time.monotonic()
        while True:
            self.assertEqual([daemon.name for daemon in [self.cluster.pd, *self.limited]
                              if not daemon.runs()], [], "these processes were killed")
            replies = {processes.ask(port, "SET", key, bytes(MIB // 4))
                       for port in self.ports for key in self.cluster.keys}
            status = self.run_program("nokv", "status", *self.cluster.pd_flags)
            if replies == {b"+OK\r\n"} and "all is well" in status.stdout.lower():
                return time.monotonic() - start
            self.assertLess(time.monotonic() - start, processes.PATIENCE_SECONDS, (replies, status.stdout))
            time.sleep(0.2)

    def overload_alone(self, workload):
        """Returns the number of clients that overloads the cluster."""
        rates = {count: self.submit(clients.drive, workload, count, STEP_SECONDS, ALONE_BURST_BYTES).result()[0]
                 for count in workload.client_counts}
        peak = max(rates.values())
        enough = min(count for count, rate in rates.items() if rate >= SATURATED_SHARE * peak)
        rate, errors = self.submit(clients.drive, workload, OVERLOAD * enough, ALONE_SECONDS,
                                   ALONE_BURST_BYTES).result()
        print(f"{workload.name}: peak {peak:.0f}/s with {enough} clients; {rate:.0f}/s with {OVERLOAD * enough}, "
              f"{rate / max(peak, 1):.0%} of the peak (goal: 70%); errors {errors}", flush=True)
        print(f"  recovered in {self.recover():.1f} s", flush=True)
        return OVERLOAD * enough

    def test_overload_means_waiting(self):
        for workload in WORKLOADS:
            self.submit(clients.fill, workload).result()
        self.recover()
        elections = self.elections()
        counts = [max(self.overload_alone(workload), TOGETHER_CLIENTS_MIN) for workload in WORKLOADS]
        runs = [self.submit(clients.drive, workload, count, TOGETHER_SECONDS, TOGETHER_BURST_BYTES)
                for workload, count in zip(WORKLOADS, counts)]
        peaks = {}
        while concurrent.futures.wait(runs, timeout=0.1).not_done:
            peaks = {daemon.name: max(own_mib(daemon), peaks.get(daemon.name, 0)) for daemon in self.limited}
        for workload, count, run in zip(WORKLOADS, counts, runs):
            rate, errors = run.result()
            print(f"together, {workload.name}: {rate:.0f}/s with {count} clients; errors {errors}", flush=True)
        print("peak MiB:", peaks)
        print(f"recovered in {self.recover():.1f} s (contract: 10 s)", flush=True)
        self.assertEqual(self.elections(), elections)
        for workload in WORKLOADS:
            self.submit(clients.fill, workload).result()


if __name__ == "__main__":
    cluster_case.main(__doc__)
