"""The JSON API of a gateway's page, its reports to PD, and its stop.

Usage: run gateway_api_test PROGRAMS
"""

import contextlib
import json
import os
import signal
import socket
import unittest

from harness import (cluster_case, cluster_processes as processes, cluster_rows, grpc_client, redis_server,
                     secured_cluster)
from harness.daemons import STOP_SECONDS, Daemon, free_ports, wait_until
from harness.redis_server import encode

ODD_KEY = b"<img src=x onerror=\"alert('k')\">\\\xff\n"
ODD_KEY_TEXT = "<img src=x onerror=\"alert('k')\">\\\\\\xff\\x0a"
ODD_NAME = "<b>\"it's\"</b>"
SERIES = {"commands_per_second", "errors_per_second", "p50_seconds", "p99_seconds", "clients",
          "memory_bytes", "data_bytes", "disk_available_bytes"}


class Case(unittest.TestCase):
    """A gateway has the Redis port `port` and the HTTP port `http`."""

    def setUp(self):
        self.scratch = self.enterContext(redis_server.scratch())
        self.port, self.http = free_ports(2)

    def start_gateway(self, *flags):
        gateway = Daemon("gateway", [
            os.path.join(cluster_case.PROGRAMS, "nokv-redis"), "--addr", f"127.0.0.1:{self.port}",
            "--metrics-addr", f"127.0.0.1:{self.http}", *flags],
            os.path.join(self.scratch, "tested.log"))
        self.addCleanup(gateway.kill)
        gateway.start()
        wait_until("the gateway", lambda: processes.page(self.http, "/healthz")[0] == 200)
        return gateway

    def connect(self):
        return self.enterContext(contextlib.closing(redis_server.Raw(self.port)))

    def api(self, name):
        status, text = processes.page(self.http, "/api/v1/" + name)
        self.assertEqual(status, 200, text)
        self.assertTrue(text.isascii())
        self.assertNotIn("secret", text)
        return json.loads(text)

    def findings(self):
        return [finding["text"] for finding in self.api("gateway")["answers"]["findings"]]

    def check_fields(self, mode):
        """Checks what both modes have. Returns the state, and the newest point of each series."""
        client = self.connect()
        client.ask("CLIENT", "SETNAME", ODD_NAME)
        client.ask("CONFIG", "SET", "slowlog-log-slower-than", 0)
        client.ask("AUTH", "nobody", "secret")

        def newest_busy_point():
            for _ in range(100):
                self.assertEqual(client.ask("SET", ODD_KEY, "secret"), b"+OK\r\n")
            client.ask("INCR", ODD_KEY)
            point = {name: values[-1] for name, values in self.api("history")["series"].items()}
            return point if point["errors_per_second"] and point["p50_seconds"] else None

        point = wait_until("a sample with traffic", newest_busy_point)
        self.assertEqual(set(point), SERIES)
        self.assertGreater(point["commands_per_second"], point["errors_per_second"])
        self.assertLessEqual(point["p50_seconds"], point["p99_seconds"])
        wait_until("one client, and no gateway that counts as one",
                   lambda: self.api("history")["series"]["clients"][-1] == 1)
        self.assertGreater(point["memory_bytes"], 0)
        history = self.api("history?minutes=1")
        times = history["at_ms"]
        self.assertEqual({b - a for a, b in zip(times, times[1:])}, {5000})
        self.assertEqual({len(values) for values in history["series"].values()}, {len(times)})
        self.assertEqual(processes.page(self.http, "/api/v1/history?minutes=0")[0], 400)
        self.assertEqual(processes.page(self.http, "/api/v1/cluster")[0], 404)

        state = self.api("gateway")
        self.assertEqual(list(state), ["now_ms", "version", "uptime_seconds", "mode", "answers",
                                       "clients", "commands", "slow_commands", "hot_keys"])
        self.assertEqual(state["mode"], mode)
        self.assertEqual(state["clients"], 1)
        self.assertGreaterEqual(state["now_ms"], times[0])
        self.assertGreaterEqual(state["uptime_seconds"], 5)
        self.assertIn(f":{state['version']}\r\n".encode(), client.ask("INFO", "server"))
        self.assertGreater(state["answers"]["memory"]["number"], 0)
        self.check_commands(state)
        client.ask("SLOWLOG", "RESET")
        self.assertEqual(self.own_slow_commands(self.api("gateway")), ["SLOWLOG RESET"])
        return state, point

    @staticmethod
    def own_slow_entries(state):
        """Leaves out the commands of other gateways."""
        return [slow for slow in state["slow_commands"] if slow["client"].endswith(f" ({ODD_NAME})")]

    def own_slow_commands(self, state):
        return [slow["command"] for slow in self.own_slow_entries(state)]

    def check_commands(self, state):
        first = state["commands"][0]
        self.assertEqual((first["name"], first["calls"] % 100, first["errors"]), ("set", 0, 0))
        self.assertGreater(first["calls_per_second"], 0)
        self.assertGreater(first["mean_seconds"], 0)
        incr = next(command for command in state["commands"] if command["name"] == "incr")
        self.assertEqual(incr["errors"], incr["calls"])

        self.assertEqual(len(state["slow_commands"]), 20)
        self.assertEqual(self.own_slow_commands(state)[:2],
                         [f"INCR {ODD_KEY_TEXT}", f"SET {ODD_KEY_TEXT} (+1 argument, 6 B)"])
        slow = self.own_slow_entries(state)
        self.assertGreater(slow[0]["id"], slow[1]["id"])
        self.assertTrue(slow[0]["client"].startswith("127.0.0.1:"))
        self.assertTrue(0 < slow[0]["at_ms"] <= state["now_ms"])
        self.assertGreater(sum(entry["duration_seconds"] for entry in slow), 0)


class Embedded(Case):
    def start_database(self, *flags):
        return self.start_gateway("--workdir", redis_server.workdir(self.scratch), *flags)

    def test_each_field(self):
        gateway = self.start_database()
        state, point = self.check_fields("embedded")
        self.assertIn(f"page at http://127.0.0.1:{self.http}/ ", gateway.end_of_log())
        self.assertGreater(point["data_bytes"], 0)
        self.assertGreater(point["disk_available_bytes"], 0)
        answers = state["answers"]
        self.assertEqual(list(answers),
                         ["health", "memory", "fullest_disk", "last_backup", "last_scrub", "findings"])
        self.assertEqual(answers["health"]["number"], 0)
        self.assertTrue(0 < answers["fullest_disk"]["number"] < 1)
        self.assertIsNone(answers["last_backup"]["number"])
        hottest = state["hot_keys"]["most_written"][0]
        self.assertEqual((hottest["key"], hottest["redis_database"]), (ODD_KEY_TEXT, 0))
        self.assertGreater(hottest["writes_per_second"], hottest["reads_per_second"])
        self.connect().ask("GET", "read once")
        self.assertNotIn("read once", str(self.api("gateway")["hot_keys"]["most_read"]))

        secured_cluster.output_of(secured_cluster.run_nokv(
            cluster_case.PROGRAMS, "backup", "create", "--backups", os.path.join(self.scratch, "b"),
            "--workdir", redis_server.workdir(self.scratch)))
        self.assertEqual(self.api("gateway")["answers"]["last_backup"]["level"], "ok")

    def test_a_failed_save_is_a_finding_until_one_succeeds(self):
        folder = os.path.join(self.scratch, "saves")
        os.mkdir(folder)
        self.start_database("--rdb-file", os.path.join(folder, "dump.rdb"))
        os.rmdir(folder)
        client = self.connect()
        self.assertTrue(client.ask("SAVE").startswith(b"-"))
        self.assertIn("the last SAVE or BGSAVE has failed", self.findings())
        os.mkdir(folder)
        self.assertEqual(client.ask("SAVE"), b"+OK\r\n")
        self.assertNotIn("the last SAVE or BGSAVE has failed", self.findings())

    def test_a_stopping_gateway_is_not_ready_and_answers_what_it_has_run(self):
        # A reply that nobody reads delays the end by 2 s. A slow machine may miss that time.
        for attempt in range(5):
            gateway = self.start_database()
            counter, reader = self.connect(), self.connect()
            reader.ask("SETRANGE", "large", 12 << 20, "x")
            reader.send(encode("GET", "large"))
            reader.socket.recv(1, socket.MSG_PEEK)
            counter.send(encode("INCR", attempt) * 1000)
            gateway.process.send_signal(signal.SIGTERM)
            while (answer := processes.page(self.http, "/readyz"))[0] == 200:
                pass
            size, replies = len(reader.rest()), counter.rest().count(b"\r\n")
            self.assertEqual(gateway.process.wait(STOP_SECONDS), 0)
            if answer[0] is not None and size > 12 << 20:
                break
        self.assertEqual(answer, (503, "the gateway is stopping\n"))
        self.assertGreater(size, 12 << 20)
        self.start_database()
        self.assertEqual(self.connect().ask("INCRBY", attempt, 0), b":%d\r\n" % replies)

    def test_only_administrators_see_the_page(self):
        with secured_cluster.SecuredDatabase(cluster_case.PROGRAMS, self.scratch) as database:
            database.start()
            alice = database.add_user("alice", ("readwrite", ""))
            database.enable_checking()
            self.assertIn(f"page at https://127.0.0.1:{database.metrics_port}/ ",
                          database.gateway.end_of_log())
            callers = (database.anonymous, alice, secured_cluster.Caller(), database.admin)
            for path in ("/", "/api/v1/gateway", "/api/v1/history"):
                self.assertEqual([caller.page(database.metrics_port, path)[0] for caller in callers],
                                 [401, 403, 403, 200], path)


class OnCluster(Case):
    def listed(self, cluster):
        """The reports of the gateways that PD lists, by their addresses."""
        with secured_cluster.Caller().channel(cluster.pd_address) as channel:
            status = cluster_rows.pd_service.PdStub(channel).GetStatus(
                cluster_rows.pd.StatusRequest(lists_gateways=True),
                timeout=grpc_client.CALL_SECONDS)
        return {gateway.report.address: gateway.report for gateway in status.gateways}

    def test_each_field_and_the_reports_to_pd(self):
        if reason := grpc_client.missing():
            self.skipTest(reason)
        cluster_rows.load()
        cluster = self.enterContext(processes.Cluster(cluster_case.PROGRAMS, self.scratch, stores=1))
        cluster.start()
        gateway = self.start_gateway("--config", cluster.config, "--timeout", "30s",
                                     "--advertise-addr", f"localhost:{self.port}")
        state, point = self.check_fields("cluster")
        self.assertEqual(list(state["answers"]), ["health", "memory", "findings"])
        self.assertIsNone(state["hot_keys"])
        self.assertEqual((point["data_bytes"], point["disk_available_bytes"]), (None, None))

        # The cluster's own gateway has no --metrics-addr.
        own, other = f"127.0.0.1:{cluster.port}", f"localhost:{self.port}"
        wait_until("both gateways", lambda: set(self.listed(cluster)) == {own, other})
        client = self.connect()

        def busy_report():
            client.ask("PING")
            report = self.listed(cluster)[other]
            is_busy = report.clients == 2 and report.commands_per_second > 0
            return report if is_busy and not report.problem else None

        report = wait_until("a report with traffic", busy_report)
        self.assertEqual((report.host, report.version), (socket.gethostname(), state["version"]))
        self.assertGreater(report.uptime_ms, 0)
        self.assertEqual(cluster.gateway.stop(), 0)
        wait_until("the gateway to leave", lambda: set(self.listed(cluster)) == {other})

        cluster.pd.kill()
        wait_until("a finding", lambda: "PD can't be reached" in self.findings())
        self.assertEqual(self.api("gateway")["answers"]["health"]["level"], "outage")
        self.assertEqual(gateway.stop(), 0)

    def test_requirepass_lets_nobody_into_a_gateway_that_pd_refuses(self):
        cluster = self.enterContext(
            secured_cluster.SecuredCluster(cluster_case.PROGRAMS, self.scratch, stores=1))
        cluster.pd.start()
        other = secured_cluster.Authority(cluster_case.PROGRAMS, os.path.join(self.scratch, "other"))
        both = os.path.join(self.scratch, "both.pem")
        with open(both, "wb") as file:
            file.writelines(secured_cluster.read_bytes(ca) for ca in (other.ca, cluster.node.ca))
        self.start_gateway("--pd-addr", cluster.pd_address, "--requirepass", "secret",
                           *other.node().but(ca=both).flags())
        wait_until("the refusal", lambda: "PD refuses" in processes.page(self.http, "/readyz")[1])
        client = self.enterContext(contextlib.closing(other.anonymous.redis(self.port)))
        self.assertTrue(client.ask("AUTH", "secret").startswith(b"-TRYAGAIN"))
        self.assertTrue(client.ask("CONFIG", "GET", "dir").startswith(b"-NOAUTH"))


if __name__ == "__main__":
    cluster_case.main(__doc__)
