"""A cluster of real processes stops answering: the Redis client gets an error in time, and the
operator can see it.

Usage: run redis_cluster_test PROGRAMS
"""

import collections
import signal
import threading
import time

import redis_blocking_test
from harness import cluster_case, cluster_processes as processes, redis_server
from harness.daemons import free_ports


class ClusterAway(cluster_case.Case):
    def test_a_client_is_answered_before_it_sends_again(self):
        """go-redis gives up after 3 s and sends an INCR once more, which must not count twice."""
        self.cluster.start()
        self.assertEqual(self.cluster.ask("SET", "count", 0), b"+OK\r\n")
        client = self.cluster.connect()
        client.socket.settimeout(3)
        stores = [store.process for store in self.cluster.stores.values()]
        try:
            for store in stores:
                processes.pause(store)
            answer = client.ask("INCR", "count")
        finally:
            for store in stores:
                store.send_signal(signal.SIGCONT)
        self.assertRegex(answer, rb"^(-TRYAGAIN|-UNKNOWN) ")
        self.wait_for("the stores answer again",
                      lambda: (self.cluster.ask("GET", "count") or b"-").startswith(b"$"))
        possible = [b"$1\r\n0\r\n"] + [b"$1\r\n1\r\n"] * answer.startswith(b"-UNKNOWN")
        self.assertIn(self.cluster.ask("GET", "count"), possible)

    def test_nothing_runs_behind_a_command_that_was_not_done(self):
        """If the first command of a pipeline fails, clients send the whole pipeline again. So no
        later command may run, even if the pipeline came in pieces."""
        self.cluster.start()
        self.assertEqual(self.cluster.ask("SET", "first", 0), b"+OK\r\n")
        client = self.cluster.connect()
        stores = [store.process for store in self.cluster.stores.values()]
        try:
            for store in stores:
                processes.pause(store)
            client.send(redis_server.encode("INCR", "first"))
            time.sleep(0.5)  # Until the gateway has begun it alone, also on a busy machine.
            client.send(3 * redis_server.encode("INCR", "second"))
            self.assertRegex(client.reply(), rb"^(-TRYAGAIN|-UNKNOWN) ")
        finally:
            for store in stores:
                store.send_signal(signal.SIGCONT)
        for _ in range(3):
            self.assertRegex(client.reply(), b"^-TRYAGAIN NoKV: not executed")
        self.wait_for("the stores answer again",
                      lambda: self.cluster.ask("GET", "second") == b"$-1\r\n")

    def test_a_push_through_another_gateway_wakes_a_waiting_client(self):
        self.cluster.start()
        other, port = self.cluster.new_gateway("other-gateway")
        other.start()
        self.addCleanup(other.kill)
        waiting = self.cluster.connect()
        waiting.send(redis_server.encode("BLPOP", "a", "b", 0))
        self.wait_for("the other gateway pushes",
                      lambda: processes.ask(port, "RPUSH", "b", "x") == b":1\r\n")
        self.assertEqual(waiting.reply(), redis_server.encode("b", "x"))
        self.assertEqual(waiting.ask("BLPOP", "a", "b", 0.1), b"*-1\r\n")
        waiting.send(redis_server.encode("BRPOP", "a", 0))
        self.assertEqual(self.cluster.ask("LPUSH", "a", "y"), b":1\r\n")
        self.assertEqual(waiting.reply(), redis_server.encode("a", "y"))
        self.cluster.ask("XADD", "s", "1-1", "f", "old")
        waiting.send(redis_server.encode("XREAD", "BLOCK", 0, "STREAMS", "s", "$"))
        self.wait_for("the client waits",
                      lambda: b"blocked_clients:1\r" in self.cluster.ask("INFO", "clients"))
        self.assertEqual(processes.ask(port, "XADD", "s", "2-1", "f", "new"), b"$3\r\n2-1\r\n")
        self.assertIn(redis_server.encode("f", "new"), waiting.reply())

    def test_waiting_clients_are_not_polled_and_outlast_a_store(self):
        ports = self.cluster.metrics_of_store.values()
        self.cluster.start()
        other, port = self.cluster.new_gateway("other-gateway")
        other.start()
        self.addCleanup(other.kill)
        keys = [f"queue-{number}" for number in range(200)]
        waiting = self.cluster.connect()
        waiting.send(redis_server.encode("BLPOP", *keys, 0))
        self.wait_for("the client waits", lambda: b"blocked_clients:1\r" in self.cluster.ask("INFO", "clients"))

        def keys_read():
            return sum(processes.metric(metrics, "nokv_store_keys_read_total") for metrics in ports)

        def is_quiet():
            before = keys_read()
            time.sleep(2)
            return before >= len(keys) > keys_read() - before

        self.wait_for("the gateway stops reading", is_quiet)
        self.cluster.stores[1].kill()
        self.wait_for("the other gateway pushes",
                      lambda: (processes.ask(port, "RPUSH", keys[7], "x") or b"").startswith(b":"))
        self.assertEqual(waiting.reply(), redis_server.encode(keys[7], "x"))

    def test_blocks_happen_once_and_as_a_whole_while_stores_are_killed(self):
        """Each block increments the same keys in all regions, so their counts must stay equal. Each
        command of a pipeline happens once, too, although they share transactions."""
        self.cluster.start()
        keys = ["a", "b", "c", "d"]
        block = [["MULTI"], *[["INCR", key] for key in keys], ["EXEC"]]
        done, unknown = [0] * 4, [0] * 4
        ends = time.monotonic() + 15

        def count(number):
            client = self.cluster.connect()
            while time.monotonic() < ends:
                client.send(b"".join(redis_server.encode(*words) for words in block))
                reply = [client.reply() for _ in block][-1]
                done[number] += reply.startswith(b"*4")
                unknown[number] += reply.startswith(b"-UNKNOWN")

        pushed, perhaps = collections.Counter(), collections.Counter()

        def push():
            client = self.cluster.connect()
            while time.monotonic() < ends:
                client.send(b"".join(redis_server.encode("RPUSH", "list-" + key, "x") for key in 2 * keys))
                for key in 2 * keys:
                    reply = client.reply()
                    pushed[key] += reply.startswith(b":")
                    perhaps[key] += reply.startswith(b"-UNKNOWN")

        threads = [threading.Thread(target=count, args=(number,)) for number in range(len(done))]
        threads.append(threading.Thread(target=push))
        for thread in threads:
            thread.start()
        for store in self.cluster.stores.values():
            time.sleep(2)
            store.kill()
            time.sleep(2)
            store.start()
        for thread in threads:
            thread.join()
        self.wait_for("the stores answer again",
                      lambda: (self.cluster.ask("MGET", *keys) or b"-").startswith(b"*"))
        values = self.cluster.ask("MGET", *keys).split(b"\r\n")[2:-1:2]
        self.assertEqual(len(set(values)), 1, values)
        self.assertGreater(sum(done), 0)
        self.assertIn(int(values[0]), range(sum(done), sum(done) + sum(unknown) + 1))
        for key in keys:
            length = int(self.cluster.ask("LLEN", "list-" + key)[1:])
            self.assertIn(length, range(pushed[key], pushed[key] + perhaps[key] + 1))
            self.assertGreater(pushed[key], 0)

    def test_regions_that_are_lost_are_named(self):
        port = free_ports(1)[0]
        self.cluster.gateway.command += ["--metrics-addr", f"127.0.0.1:{port}"]
        self.cluster.start()
        self.wait_for("all is well", lambda: processes.page(port, "/readyz")[1] == "ok\n")
        lost = [f"region {region['id']} can't be reached"
                for region in self.cluster.topology["regions"][1:]]
        lines = [f"{line}, since " for line in lost] + [f"solved: {line}\n" for line in lost]

        def counts():
            with open(self.cluster.gateway.log, encoding="utf-8") as log:
                text = log.read()
            return [text.count(line) for line in lines]

        before = counts()
        for store in (1, 2):
            self.cluster.stores[store].kill()
        self.wait_for("the regions are missed",
                      lambda: all(line in processes.page(port, "/readyz")[1] for line in lost))
        self.assertRegex(processes.page(port, "/readyz")[1], r"^region \d can't be reached, since \d{4}-\d\d")
        self.assertIn('nokv_gateway_problem_seconds{problem="%s"} ' % lost[0],
                      processes.page(port, "/metrics")[1])
        self.wait_for("the log names them",
                      lambda: all(now > old for now, old in zip(counts()[:len(lost)], before)))
        for store in (1, 2):
            self.cluster.stores[store].start()
        self.wait_for("all is well again", lambda: processes.page(port, "/readyz")[1] == "ok\n")
        self.assertEqual(counts(), [count + 1 for count in before])


class WaitingClients(redis_blocking_test.Waiting, cluster_case.Case):
    late_rounds_max = 5  # The gateway waits at most 100 ms for them, and one slow sync takes longer.

    def in_order(self, replies):
        return sorted(replies)  # They run at the same time.

    def start(self):
        cluster_case.Case.setUp(self)
        return self.cluster.start()


if __name__ == "__main__":
    cluster_case.main(__doc__)
