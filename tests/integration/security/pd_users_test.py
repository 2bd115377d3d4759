"""Three PDs with TLS keep the users, check their callers without stores, and hide others' keys.

usage: run pd_users_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import json
import os
import queue
import shutil
import sys
import unittest

from harness import cluster_processes as processes, grpc_client, redis_server
from harness.secured_cluster import SecuredCluster, output_of, run_nokv

PROGRAMS = None  # Set below from the command line.
BORDERS = ("a-secret", "m/5", "n-secret", "p-secret", "t/5", "z-secret")

grpc, pd, kv, relay = None, None, None, None  # Modules, once they are loaded.


def call(caller, address, method, request, response):
    with caller.channel(address) as channel:
        return channel.unary_unary(method, lambda message: message.SerializeToString(),
                                   response.FromString)(request, timeout=grpc_client.CALL_SECONDS)


def borders_of(routes):
    return [(route.region.start_key, route.region.end_key) for route in routes]


class PdUsers(unittest.TestCase):
    """The tests share one cluster, and run in the order of their names."""

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(redis_server.scratch())
        cls.cluster = cls.enterClassContext(SecuredCluster(PROGRAMS, folder, borders=BORDERS, pds=3))
        cls.cluster.start()
        cls.alice = cls.cluster.add_user("alice", ("readwrite", "m/"))
        cls.cluster.enable_checking()
        cls.members = list(cls.cluster.pd_addresses.values())
        cls.cluster_id = cls.route(cls.cluster.admin, cls.members[0], b"").cluster_id

    @staticmethod
    def route(caller, member, key):
        return call(caller, member, "/nokv.pd.v1.Pd/GetRegionByKey",
                    pd.GetRegionByKeyRequest(key=key), pd.GetRegionByKeyResponse)

    def routes(self, caller, member):
        return call(caller, member, "/nokv.pd.v1.Pd/ScanRegions",
                    pd.ScanRegionsRequest(cluster_id=self.cluster_id), pd.ScanRegionsResponse).routes

    @staticmethod
    def run_at(member, caller, *words):
        return run_nokv(PROGRAMS, *words, "--pd-addr", member, *caller.flags(),
                        variables=caller.variables())

    def relayed(self, member, route, **command):
        """Sends Alice's command to each store until one leads. Returns the result."""
        results = []

        def is_answered():
            for peer, store in zip(route.region.peers, route.stores):
                request = relay.RelayRequest(address=store.address, timeout_ms=5000,
                                             command=kv.Command(id=7, **command))
                context = getattr(request.command, next(iter(command))).context
                context.cluster_id, context.region_id = self.cluster_id, route.region.id
                context.epoch.CopyFrom(route.region.epoch)
                context.peer.CopyFrom(peer)
                response = call(self.alice, member, "/nokv.relay.v1.Relay/Call", request,
                                relay.RelayResponse)
                if not response.not_sent and "not_leader" not in str(response):
                    results.append(response.result)
            return results
        self.cluster.wait_until("a store answers through the relay", is_answered)
        return results[0]

    def test_1_a_user_sees_no_border_outside_its_prefix(self):
        for member in self.members:
            self.assertIn(b"n-secret", dict(borders_of(self.routes(self.cluster.admin, member))))
            self.assertEqual(borders_of(self.routes(self.alice, member)),
                             [(b"", b"m/5"), (b"m/5", b"")])
            self.assertNotIn("secret", str(self.route(self.alice, member, b"p-secret")))
        keys = [f"m/{digit}" for digit in (1, 5, 9)]
        for key in keys:
            output_of(self.cluster.run(self.alice, "kv", "put", key, "value"))
        for order, expected in (([], keys), (["--reverse"], keys[::-1])):
            self.assertEqual(output_of(self.cluster.run(
                self.alice, "kv", "scan", "--prefix", "m/", "--keys-only", *order)).split(), expected)

    def test_2_the_relay_checks_commands_and_hides_borders(self):
        member = self.members[self.cluster.pd_leader() % 3]  # A follower.
        route = self.route(self.alice, member, b"m/9").route
        own = self.relayed(member, route, get=kv.GetRequest(key=b"m/9", read_ts=2**64 - 1))
        self.assertIn("value", str(own.get))
        other = self.relayed(member, route, get=kv.GetRequest(key=b"n", read_ts=2**64 - 1))
        self.assertEqual((other.id, other.denied.is_signed_in), (7, True))
        stray = self.relayed(member, route, get=kv.GetRequest(key=b"m/1", read_ts=2**64 - 1))
        self.assertTrue(stray.get.region_error.HasField("key_not_in_region"), stray)
        self.assertNotIn("secret", str(stray))

    def test_3_an_open_stream_follows_grants_and_ends_with_its_user(self):
        bob = self.cluster.add_user("bob", ("read", "m/"))
        self.cluster.wait_for_users()
        requests = queue.Queue()
        self.addCleanup(requests.put, None)
        channel = self.enterContext(bob.channel(self.members[1]))
        answers = channel.stream_stream(
            "/nokv.pd.v1.Pd/RouteStream", pd.RoutesRequest.SerializeToString,
            pd.RoutesResponse.FromString)(iter(requests.get, None))

        def ask():
            requests.put(pd.RoutesRequest(cluster_id=self.cluster_id, keys=[b"t/1"]))
            return borders_of(next(answers).routes)
        self.assertEqual(ask(), [(b"m/5", b"")])
        output_of(self.cluster.manage("user", "grant", "bob", "read", "t/"))
        self.cluster.wait_until("the grant counts", lambda: ask() == [(b"m0", b"t/5")])
        output_of(self.cluster.manage("user", "remove", "bob"))
        with self.assertRaises(grpc.RpcError) as caught:
            self.cluster.wait_until("the stream ends", lambda: not ask())
        # The old password needs a new check, for which the client must connect again.
        self.assertIn(caught.exception.code(),
                      (grpc.StatusCode.UNAUTHENTICATED, grpc.StatusCode.UNAVAILABLE))
        logs = self.cluster.logs()
        self.assertRegex(logs, r'audit: user "admin" from 127\.0\.0\.1:\d+: change user "bob" '
                               r'\(permissions: read "m/", read "t/"\)')
        self.assertIn('remove user "bob"', logs)
        self.assertNotIn(bob.password, logs)

    def check_sign_ins(self, member):
        admin = self.cluster.admin
        self.cluster.wait_until(
            f"{member} shows the stores",
            lambda: self.cluster.store_address(1) in self.run_at(member, admin, "status").stdout)
        for caller, error in ((admin.but(password="wrong"), "wrong password"),
                              (self.alice, "administrator"), (self.cluster.anonymous, "authenticate with")):
            result = self.run_at(member, caller, "user", "list")
            self.assertNotEqual(result.returncode, 0)
            self.assertIn(error, result.stderr)

    def test_4_an_administrator_signs_in_without_stores_and_after_a_loss_of_the_leader(self):
        cluster = self.cluster
        for daemon in (cluster.gateway, *cluster.stores.values()):
            daemon.kill()
        for member in self.members:
            self.check_sign_ins(member)

        leader = cluster.pd_leader()
        cluster.add_user("carol")
        cluster.pds[leader].kill()
        self.assertIn("carol", output_of(cluster.manage("user", "list")))
        for daemon in cluster.pds.values():
            daemon.kill()

        cluster.pds[1].start()  # It can't get a leader.
        members = ("pd-member", "list")
        cluster.wait_until("a lone member admits the administrator", lambda: self.members[2] in
                           self.run_at(self.members[0], cluster.admin, *members).stdout)
        self.assertIn("authenticate with", self.run_at(self.members[0], cluster.anonymous, *members).stderr)
        cluster.pds[2].start()
        cluster.pds[3].start()
        joiner = cluster.add_pd()
        for member in (*self.members, cluster.pd_addresses[joiner]):
            self.check_sign_ins(member)
        self.assertIn("carol", output_of(cluster.manage("user", "list")))


class LostDirectory(unittest.TestCase):
    def test_a_pd_that_has_lost_its_users_admits_only_nodes_until_it_has_an_administrator(self):
        folder = self.enterContext(redis_server.scratch())
        cluster = self.enterContext(SecuredCluster(PROGRAMS, folder))
        cluster.start()
        cluster.enable_checking()
        output_of(cluster.run(cluster.admin, "kv", "put", "key", "value"))
        cluster_id = json.loads(cluster.run(cluster.admin, "status", "--json").stdout)["cluster_id"]
        for daemon in (cluster.gateway, cluster.pd, *cluster.stores.values()):
            daemon.kill()
        shutil.rmtree(cluster.topology["pd"]["work_dir"])
        cluster.pd.command += ["--cluster-id", cluster_id, "--id-start", "1000000"]

        def checking():
            return cluster.run(cluster.node, "auth", "status").stdout
        for _ in range(2):  # The state outlasts a restart.
            cluster.pd.kill()
            cluster.pd.start()
            cluster.wait_until("PD answers", lambda: "authentication is enabled; 0 users" in checking())
        for words in (("user", "add", "eve", "--admin", "--no-password"), ("auth", "disable")):
            self.assertIn("authenticate with", cluster.run(cluster.anonymous, *words).stderr)
        self.assertIn("admits only nodes", cluster.logs())

        # Store 3 stays away, so the cluster has version 1.
        for store in (1, 2):
            cluster.stores[store].start()
            port = cluster.metrics_of_store[store]
            cluster.wait_until("a store checks", lambda at=port: cluster.metric(at, "nokv_checks_users"))
        cluster.admin = None
        root = cluster.add_user("root", "admin")
        self.assertIn("authentication is enabled; 1 user", checking())
        cluster.stores[3].start()
        cluster.wait_until("the data is back",
                           lambda: "value" in cluster.run(root, "kv", "get", "key").stdout)
        self.assertIn("authenticate with", cluster.run(cluster.anonymous, "kv", "get", "key").stderr)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    REASON = processes.missing(PROGRAMS) or grpc_client.missing()
    if REASON:
        redis_server.skip(REASON)
    grpc, pd, kv, relay = grpc_client.modules("grpc", "proto.pd_pb2", "proto.kv_pb2", "proto.relay_pb2")
    unittest.main(verbosity=2)
