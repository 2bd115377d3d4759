"""The packages in their users' surroundings: mistakes, TLS, sizes, forks, and networks that hide the stores.

usage: run packages_usage_test FOLDER_OF_PROGRAMS FOLDER_OF_PACKAGES [unittest arguments]

With NOKV_TEST_SCALE=long, the scan has 5 million rows.
"""

import re
import socket
import subprocess
import sys
import time
from pathlib import Path

from clients import packages
from clients.packages import Agent
from clients.proxy import Proxy
from harness import cluster_case, cluster_processes as processes, port_forward, redis_server
from harness.daemons import free_port
from harness.secured_cluster import SecuredCluster

ROWS = 5_000_000 if packages.IS_LONG else 50_000


def peak_mib(agent):
    return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{agent.process.pid}/status").read_text())[1]) >> 10


def is_refused(agent, pattern, **options):
    """On a busy machine, a short timeout may end before the cause is known."""
    if "no answer" in (answer := agent.ask("connect", timeout=1000, **options)):
        answer = agent.ask("connect", timeout=20_000, **options)
    print(f"{agent.language}: {answer}")
    assert re.match(pattern, answer), answer


class Waiting(packages.Case):
    def test_python_ends_a_wait_whose_time_is_over_before_it_blocks(self):
        code = "from nokv._slots import *\nfor n in range(50_000): block(ThreadSlot().wait(1e-9))"
        subprocess.run([packages.PYTHON, "-c", code], env=packages.environment(packages.FOLDER), check=True,
                       timeout=packages.ANSWER_SECONDS)

    def test_python_threads_pause_longer_in_a_crowd_unless_they_renew_a_lock(self):
        packages.run(packages.PYTHON, "-c", """if True:
            import dataclasses, queue
            from nokv._blocking import Cluster, Credentials, Session, ThreadSlot, block
            from nokv._session import Attempts, Unavailable
            cluster, asked = Cluster("127.0.0.1:1", Credentials(None, "", ""), True), queue.Queue()
            class Recorder(ThreadSlot):
                async def wait(self, seconds):
                    asked.put(seconds)
            async def pause(session):
                await Attempts(dataclasses.replace(session, slot=Recorder)).pause(Unavailable("no answer"))
            def seconds(others, timeout):
                cluster.pausing = {ThreadSlot() for _ in range(others)}
                block(pause(Session(cluster, ThreadSlot, timeout)))
                assert len(cluster.pausing) == others
                return int(asked.get_nowait())
            assert (seconds(0, 60), seconds(50_100, 600), seconds(50_100, 60.5)) == (0, 50, 30)
            Session(cluster, ThreadSlot, 600).in_background(pause)
            assert asked.get(timeout=100) < 1""")


class Plain(packages.Case):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(redis_server.scratch())
        cls.cluster = cls.enterClassContext(processes.Cluster(cluster_case.PROGRAMS, cls.folder, borders=["h", "o"]))
        cls.store = cls.cluster.start().addresses[1]

    def test_mistakes_get_errors_that_name_the_cause(self):
        nobody, old = f"127.0.0.1:{free_port()}", self.enter(Proxy([self.store]))
        old.plan("GetCluster", "UNIMPLEMENTED")

        def check(agent):
            is_refused(agent, f"(?i)UNAVAILABLE: .*{nobody}.*refused", address=nobody)
            is_refused(agent, "INVALID_ARGUMENT: .*HOST:PORT", address="http://" + self.store)
            is_refused(agent, "UNSUPPORTED: .*PD", address=self.cluster.pd_address)
            is_refused(agent, "UNAVAILABLE: .*gateway", address=f"127.0.0.1:{self.cluster.port}")
            is_refused(agent, "UNSUPPORTED: .*too old", address=old.address)
            is_refused(agent, "INVALID_ARGUMENT: .*TLS", address=self.store, user="a", password="b")
            agent.connect(f"{nobody},{old.address},{self.store}", prefix="")
            agent.expect("*: a tuple key can't have *", "badkey")
            agent.expect("INVALID_ARGUMENT: *key*", "get", key="")
            agent.expect("attempt", "run")
            agent.expect("ok", "fill", key="k", count=100_001, value="")
            agent.expect("TOO_LARGE: *100000*", "commit")
            agent.end()

        self.for_all(check, self.agents())

    def test_a_cancelled_watch_of_asyncio_does_not_seem_complete(self):
        agent = self.enter(Agent("asyncio")).connect(self.store)
        agent.expect("ok", "watch", prefix="idle")
        agent.expect("OTHER: *", "next", cancel=100)
        agent.expect("CLOSED: *cancelled*", "next")

    def test_5000_concurrent_calls(self):
        for agent in self.agents():
            agent.connect(self.store).expect("ok", "burst", count=5000)
            agent.end()

    def test_python_sends_a_full_batch(self):
        """The sending thread gets no time until more calls wait than a message can have."""
        packages.run(packages.PYTHON, "-c", f"""if True:
            import asyncio, sys, nokv.aio
            async def main():
                async with await nokv.aio.connect({self.store!r}, timeout=300, connect_timeout=60) as db:
                    sys.setswitchinterval(5)
                    assert not any(await asyncio.gather(*(db.get("absent") for _ in range(1500))))
            asyncio.run(main())""")

    def test_a_scan_needs_bounded_memory(self):
        writer = self.enter(Agent("go")).connect(self.store, prefix="rows/")
        for part in range(ROWS // 10_000):
            writer.expect("attempt", "run")
            writer.expect("ok", "fill", key=f"{part:04}/", count=10_000, value="x" * 100)
            writer.expect("ok", "commit")
        for agent in self.agents():
            began = time.monotonic()
            agent.connect(self.store, prefix="rows/").expect(str(ROWS), "count")
            print(f"{agent.language}: {ROWS} rows in {time.monotonic() - began:.0f} s, {peak_mib(agent)} MiB")
            self.assertLess(peak_mib(agent), 200)
        writer.expect("ok", "clear", end=f"{part:04}")
        for agent in self.agents():  # No row comes for a long time.
            began = time.monotonic()
            agent.connect(self.store, prefix="rows/").expect("10000", "count")
            print(f"{agent.language}: behind the deleted rows after {time.monotonic() - began:.1f} s")

    def test_python_forks_while_it_makes_calls(self):
        packages.run(packages.PYTHON, packages.HERE / "agents/forking.py", STORE=self.store)

    def test_python_in_a_server_that_forks_its_workers(self):
        listener = self.enter(socket.create_server(("127.0.0.1", 0)))
        server = self.enter(subprocess.Popen(
            [packages.PYTHON, "-B", "-m", "gunicorn", "--preload", "--workers=3", "--max-requests=5", "--log-level=warning",
             f"--bind=fd://{listener.fileno()}", f"--pythonpath={packages.HERE}/agents", "forking"], cwd=self.folder,
            env=packages.environment(packages.FOLDER, STORE=self.store), pass_fds=[listener.fileno()]))
        self.addCleanup(server.terminate)
        for number in range(1, 31):
            self.assertEqual(processes.page(listener.getsockname()[1], "/", seconds=60), (200, str(number)))

    def count_everywhere(self, agent):
        for number in range(1, 31):
            for region in "ahz":
                agent.expect(str(number), "add", key=f"{region}/{self.id()}/{agent.language}", count=1)
        agent.end()

    def test_calls_follow_the_hints_unless_discovery_is_off(self):
        def check(agent):
            with Proxy([self.store]) as hinted, Proxy([follower], [hinted.address]) as first:
                agent.connect(first.address, prefix="", alone=True)
                for _ in range(50):
                    agent.expect("-", "get", key="a")
                self.assertFalse(hinted.seen)
                agent.connect(first.address, prefix="")
                self.wait_for("a call at the leader", lambda: agent.expect("-", "get", key="a") and hinted.seen["get"])

        follower = self.cluster.addresses[self.cluster.leader(1) % 3 + 1]
        self.for_all(check, self.agents())

    def test_advertised_addresses_are_silent_or_lead_to_another_cluster(self):
        silent = self.enter(socket.create_server(("127.0.0.1", 0)))
        other = self.enter(processes.Cluster(cluster_case.PROGRAMS, self.folder + "/other", stores=1)).start()
        proxy = self.enter(Proxy([self.store], [other.addresses[1], f"127.0.0.1:{silent.getsockname()[1]}"], loss=0.03))
        self.for_all(lambda agent: self.count_everywhere(agent.connect(proxy.address, prefix="")), self.agents())

    def test_only_one_published_port_is_reachable_as_with_compose(self):
        port = free_port()
        wrapper = [sys.executable, port_forward.__file__, self.store.split(":")[1], str(port)]
        if subprocess.run([*wrapper, "true"], check=False).returncode == 77:
            self.skipTest("a network of its own needs root")
        self.for_all(lambda agent: self.count_everywhere(agent.connect(f"127.0.0.1:{port}", prefix="")),
                     [self.enter(Agent(language, wrapper)) for language in packages.LANGUAGES])


class Secured(packages.Case):
    def test_passwords_certificates_and_permissions(self):
        cluster = self.enter(SecuredCluster(cluster_case.PROGRAMS, self.enter(redis_server.scratch()))).start()
        user, store = cluster.add_user("ann", ("readwrite", "ann/")), cluster.addresses[1]
        holder = cluster.authority.client("ann")
        cluster.enable_checking()

        def check(agent):
            is_refused(agent, "UNAUTHENTICATED: .*TLS.*CA", address=store)
            is_refused(agent, "(?i)UNAVAILABLE: .*(certificate|handshake).*CA", address=store, ca="")
            is_refused(agent, "UNAUTHENTICATED: .*password", address=store, ca=user.ca)
            for options in ({"user": "ann", "password": user.password}, {"cert": holder.cert, "key": holder.key}):
                agent.connect(store, ca=user.ca, prefix="", **options)
                agent.expect("ok", "burst", key=f"ann/{agent.language}", count=10)
                agent.expect("*=10", "scan", prefix=f"ann/{agent.language}")
                agent.expect("ok", "clear", prefix=f"ann/{agent.language}")
                agent.expect("PERMISSION_DENIED: *bob*", "put", key="bob", value="1")

        self.for_all(check, agents := self.agents())
        for agent in agents:
            agent.expect("UNAUTHENTICATED: *password*", "connect", address=store, ca=user.ca, user="ann",
                         password="wrong", timeout=60_000)

    def test_the_traps_of_each_language(self):
        cluster = self.enter(SecuredCluster(cluster_case.PROGRAMS, self.enter(redis_server.scratch()), stores=1)).start()
        store, ca = cluster.addresses[1], cluster.node.ca
        packages.run("node", packages.HERE / "agents/traps.js", store, ca, cluster.node.cert, cluster.node.key)
        packages.run(packages.PYTHON, packages.HERE / "agents/traps.py", store, ca)
        go = self.enter(Agent("go")).connect(store, ca=ca)
        go.expect("INVALID_ARGUMENT: *1 ms*", "barettl")
        go.expect("INVALID_ARGUMENT: *1 ms*", "baretimeout", address=store)
        python = self.enter(Agent("python"))
        is_refused(python, "INVALID_ARGUMENT: .*PEM", address=store, ca=__file__)
        is_refused(python, "INVALID_ARGUMENT: .*HOST:PORT", address=[store])


if __name__ == "__main__":
    packages.main(__doc__)
