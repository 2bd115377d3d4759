"""Runs the chart's rendered commands as processes, and follows docs/operate/kubernetes.md under load."""

import concurrent.futures
import contextlib
import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

import redis
import yaml

from chart import ALERTS, BACKUPS, OPERATOR, PROGRAMS, SECURE, init_jobs, render, run, wait_until
from harness import cluster_history_network as namespaces
from load import Load
from pod_network import DOMAIN, PodNetwork
from pods import STALE_SECONDS, UNKNOWN_SECONDS, Cluster, read_file

OWNERS = ("nokv-pd", "nokv-store", "nokv-gateway")


class ProcessTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.network = PodNetwork()

    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="nokv-kubernetes-")
        self.values, self.sign_in, self.password, self.redis_options = [], [], "", {}
        self.cluster = self.load = None

    def tearDown(self):
        if self.load:
            self.load.abort()
        if self.cluster:
            self.cluster.end()
        if os.path.exists(self.folder):
            print(f"the logs of the pods are in {self.folder}/pods", file=sys.stderr)

    def step(self, text):
        if self.load:
            self.load.check()
        print(f"{time.strftime('%X')} {text}", file=sys.stderr)

    def apply(self, *values):
        """Returns the output of the job that creates a cluster, if there is one."""
        objects = render(f"--set=dnsCacheSeconds={STALE_SECONDS + UNKNOWN_SECONDS}", *self.values, *values)
        self.cluster.apply(objects)
        return "".join(map(self.cluster.run_job, init_jobs(objects).values()))

    def install(self, *values):
        self.values += values
        self.assertIn("created cluster", self.apply())

    def upgrade(self, *values):
        self.values += values
        self.assertEqual(self.apply("--is-upgrade"), "")

    def nokv(self, *words, pod="nokv-pd-0", check=True):
        return self.cluster.pods[pod].exec("nokv", *words, "--timeout=30s", *self.sign_in,
                                           text=self.password, check=check)

    def json(self, *words):
        return json.loads(self.nokv(*words, "--json").stdout)

    def stores(self):
        return self.json("store", "list")["stores"]

    def store_of(self, pod):
        return max((store for store in self.stores() if store["address"].startswith(f"{pod}.")),
                   key=lambda store: store["id"])

    def await_health(self):
        self.cluster.await_ready()
        wait_until("the cluster is healthy", lambda: self.nokv("status", check=False).returncode == 0)

    def await_all_replicas(self):
        def have_all():
            counts = [store["replicas"] for store in self.stores()]
            return counts == [max(counts)] * 3
        wait_until("each of three stores has all regions", have_all)

    def start_load(self):
        self.await_health()
        for key in "bcdmnx":
            self.nokv("region", "split", key)
        self.await_all_replicas()
        self.load = Load(self.cluster, self.redis_options)

    def finish_load(self):
        print(self.load.finish(), file=sys.stderr)
        replaced = sum(pod.name.startswith("nokv-gateway") and pod.deleted is not None
                       for pod in self.cluster.history)
        for counter in self.load.counters:
            self.assertLessEqual(counter.reconnects, replaced)
        self.load = None

    def finish(self):
        self.assertEqual(self.cluster.complaints, [])
        self.cluster.end()
        shutil.rmtree(self.folder)

    def redis(self, pod):
        client = redis.Redis(pod.address, 6380, ssl="ssl_ca_certs" in self.redis_options,
                             socket_timeout=30, **self.redis_options)
        self.addCleanup(client.close)
        return client

    def check_gateways_know_each_other(self):
        pods = self.cluster.pods_of("nokv-gateway")
        first, second = (self.redis(pod) for pod in pods)
        wait_until("the gateways name each other", lambda: [
            other["ip"] for other in first.sentinel_sentinels("nokv")] == [pods[1].address])
        with first.pubsub(ignore_subscribe_messages=True) as channel:
            channel.subscribe("news")
            wait_until("a message arrives",
                       lambda: (second.publish("news", "hello"), channel.get_message(timeout=0.5))[1])

    def check_containers(self):
        for pod in self.cluster.pods.values():
            self.assertEqual(pod.restarts, 0, pod.log())
        pod = self.cluster.pods["nokv-store-2"]
        self.assertEqual(pod.exec("sh", "-c", "id -u; uname -n; touch /file 2>&1 | grep -c Read-only").stdout,
                         "999\nnokv-store-2\n1\n")

    def add_and_remove_a_store(self):
        self.step("scale to 4 stores")
        self.upgrade("--set=store.replicas=4")
        self.cluster.await_ready()
        new = self.store_of("nokv-store-3")
        self.assertEqual((new["host"], new["zone"]), ("node-3", "zone-0"))
        wait_until("PD has moved a replica to it", lambda: self.store_of("nokv-store-3")["replicas"] > 0)
        self.step("remove the fourth store")
        self.nokv("store", "decommission", str(new["id"]))
        self.upgrade("--set=store.replicas=3")
        self.nokv("store", "forget", str(new["id"]))
        self.step("scale up with its old volume, and then without")
        self.upgrade("--set=store.replicas=4")
        pod = self.cluster.pods["nokv-store-3"]
        wait_until("the old volume is refused", lambda: pod.restarts > 0)
        self.assertIn("removed", pod.log())
        self.lose_volume("nokv-store", 3, is_graceful=False).await_ready()  # It may just be failing again.
        self.assertGreater(self.store_of("nokv-store-3")["id"], new["id"])

    def lose_volume(self, owner, number, is_graceful=True):
        name = f"{owner}-{number}"
        self.cluster.delete(name, is_graceful)
        self.cluster.delete_claim(f"data-{name}")
        return self.cluster.create("StatefulSet", owner, name)

    def replace_volume_of_first_pd(self):
        self.step("lose the volume of pd-0")
        before = self.json("pd-member", "list")
        pod = self.lose_volume("nokv-pd", 0)
        wait_until("the empty member is refused", lambda: pod.restarts > 0)
        self.assertIn("pd-member remove", pod.log())
        self.assertNotIn("ready on", pod.log())
        old, = (row for row in before["members"] if row["address"].startswith("nokv-pd-0."))
        self.nokv("pd-member", "remove", str(old["id"]), pod="nokv-pd-1")
        self.await_three_voters()
        self.assertEqual(self.json("pd-member", "list")["cluster_id"], before["cluster_id"])

    def await_three_voters(self):
        self.cluster.await_ready()
        wait_until("PD has three voters", lambda: [True] * 3 == [
            row["is_voter"] and row["is_current"] for row in self.json("pd-member", "list")["members"]])

    def replace_volume_of_a_store(self):
        self.step("lose the volume of store-1")
        old = self.store_of("nokv-store-1")["id"]
        self.lose_volume("nokv-store", 1).await_ready()
        self.nokv("store", "decommission", str(old))
        self.nokv("store", "forget", str(old))
        self.await_health()
        self.await_all_replicas()

    def toolbox(self):
        objects = render(*self.values, "--set=backup.toolbox=true")
        return self.cluster.pod("toolbox", objects["Deployment", "nokv-toolbox"]["spec"]["template"])

    def back_up(self):
        self.step("run the CronJob three times")
        job = self.cluster.objects["CronJob", "nokv-backup"]["spec"]["jobTemplate"]["spec"]
        for number in (1, 2, 3):
            self.assertIn(f"backup {number} in", self.cluster.run_job({**job, "backoffLimit": 0}))
        verified = self.toolbox().exec("nokv", "backup", "verify", "--backups=/backups/nokv")
        self.assertIn("3 backups checked", verified.stdout)

    def follow(self):
        self.step("run the follower")
        objects = render(*self.values, "--set=backup.follow=true,backup.folder=followed")
        self.assertNotIn(("CronJob", "nokv-backup"), objects)
        pod = self.cluster.pod("follower", objects["Deployment", "nokv-backup"]["spec"]["template"])
        with contextlib.ExitStack() as stack:
            stack.callback(stack.enter_context(pod.spawn(pod.container)).kill)
            wait_until("a time is stored", lambda: "continuous, to /backups/followed" in pod.exec(
                "nokv", "status", pod.container["args"][0], check=False).stdout)
        pod.exec(*pod.container["command"], *pod.container["args"], "--forget")
        self.toolbox().exec("nokv", "backup", "restore", "--backups=/backups/followed", "--at=latest",
                            "--to=/staging/rescued", "--staging=/staging/changes")

    def test_only_the_first_start_creates_a_cluster(self):
        self.cluster = Cluster(self.network, self.folder, has_zones=False)
        self.install("--set=store.replicas=1,gateway.replicas=0")
        self.await_three_voters()
        self.nokv("kv", "put", "kept", "yes")
        cluster_id = self.json("pd-member", "list")["cluster_id"]

        def check_data():
            wait_until("the key", lambda: self.nokv("kv", "get", "kept", pod="nokv-pd-1", check=False).stdout == "yes\n")

        self.step("restart all pods")
        self.cluster.end()
        self.upgrade()
        check_data()
        for is_installed_again in (False, True):
            self.step("start without the volume of pd-0")
            self.cluster.end()
            self.cluster.delete_claim("data-nokv-pd-0")
            if is_installed_again:  # Without `lookup`, the chart has its job.
                self.assertIn(f"cluster {cluster_id} exists", self.apply())
            else:
                self.upgrade()
            check_data()
            pod = self.cluster.pods["nokv-pd-0"]
            wait_until("the empty member is refused", lambda of=pod: "pd-member remove" in of.log())
        self.finish()

    def test_plain_text(self):
        self.cluster = Cluster(self.network, self.folder, has_zones=True)
        self.install(*BACKUPS)
        self.start_load()
        self.check_containers()
        self.nokv("store", "safe-to-stop", str(self.store_of("nokv-store-2")["id"]), "--wait=1m")
        for owner in OWNERS:
            self.step(f"restart {owner}")
            self.cluster.roll(owner)
        self.check_containers()
        self.check_gateways_know_each_other()
        self.back_up()
        self.follow()
        self.replace_volume_of_first_pd()
        self.replace_volume_of_a_store()
        self.add_and_remove_a_store()
        self.finish_load()
        self.finish()

    def issue_certificate(self):
        """Returns the new certificate."""
        nokv, folder = os.path.join(PROGRAMS, "nokv"), os.path.join(self.folder, "certs")
        if not os.path.exists(folder):
            run(nokv, "certs", "ca", "--dir", folder)
        run(nokv, "certs", "node", "--dir", folder, f"--host=*.nokv-peers.{DOMAIN}",
            *(f"--host={owner}.{DOMAIN}" for owner in OWNERS))
        files = {"ca.crt": "ca.pem", "tls.crt": "node.pem", "tls.key": "node-key.pem"}
        self.cluster.put_secret("nokv-tls", {key: read_file(f"{folder}/{file}") for key, file in files.items()})
        return read_file(f"{folder}/node.pem")

    def run_hook(self):
        return self.cluster.run_job(self.cluster.objects["Job", "nokv-users"]["spec"])

    def install_secured(self, *values):
        self.password = self.password or secrets.token_hex()
        self.issue_certificate()
        self.cluster.put_secret("nokv-admin", {"username": "admin", "password": self.password})
        self.cluster.put_secret("nokv-metrics", {"username": "prometheus", "password": secrets.token_hex()})
        self.sign_in = ["--user=admin", "--password-file=-"]
        self.redis_options = {"username": "admin", "password": self.password,
                              "ssl_ca_certs": f"{self.folder}/certs/ca.pem"}
        self.install(*SECURE, *BACKUPS, *OPERATOR, *values)
        self.cluster.await_ready()  # With --wait, Helm runs the hook only then.
        self.assertIn("authentication is enabled", self.run_hook())

    def scrape_config(self):
        """Translates the PodMonitor as the Prometheus Operator does."""
        monitor = self.cluster.objects["PodMonitor", "nokv-monitoring"]["spec"]
        endpoint, = monitor["podMetricsEndpoints"]

        def path(key):
            return os.path.join(self.cluster.secret_folder(key["name"]), key["key"])

        names = {"sourceLabels": "source_labels", "targetLabel": "target_label"}
        return {
            "job_name": "podMonitor", "scheme": endpoint["scheme"], "scrape_interval": endpoint["interval"],
            "tls_config": {"ca_file": path(endpoint["tlsConfig"]["ca"]["secret"]),
                           "server_name": endpoint["tlsConfig"]["serverName"]},
            "basic_auth": {"username": read_file(path(endpoint["basicAuth"]["username"])),
                           "password_file": path(endpoint["basicAuth"]["password"])},
            "relabel_configs": [{names.get(key, key): value for key, value in rule.items()}
                                for rule in endpoint["relabelings"]],
            "static_configs": [
                {"targets": [f"{pod.address}:{pod.port(endpoint['port'])}"],
                 "labels": {"pod": pod.name, "__meta_kubernetes_pod_name": pod.name,
                            "__meta_kubernetes_pod_label_app_kubernetes_io_component":
                                pod.labels["app.kubernetes.io/component"]}}
                for pod in self.cluster.pods.values()
                if monitor["selector"]["matchLabels"].items() <= pod.labels.items()]}

    def check_prometheus(self):
        self.step("scrape")
        with open(f"{self.folder}/prometheus.yml", "w", encoding="utf-8") as file:
            yaml.safe_dump({"rule_files": [ALERTS], "scrape_configs": [self.scrape_config()]}, file)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

        def targets_by_job():
            try:
                with opener.open("http://127.0.0.1:9090/api/v1/query?query=sum(up)without(instance)") as reply:
                    return sorted((row["metric"]["job"], row["value"][1]) for row in json.load(reply)["data"]["result"])
            except OSError:
                return None

        with subprocess.Popen(["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=metrics",
                               "--web.listen-address=127.0.0.1:9090", "--log.level=error"], cwd=self.folder) as process:
            try:
                wait_until("Prometheus reads all pods", lambda: targets_by_job() == [
                    ("nokv-gateway", "2"), ("nokv-pd", "3"), ("nokv-store", "3")])
            finally:
                process.kill()

    def check_renewal(self):
        self.step("renew the certificate")
        certificate = self.issue_certificate().strip()
        for pod in self.cluster.pods.values():
            address = f"{pod.address}:{pod.container['ports'][0]['containerPort']}"
            wait_until(f"{pod.name} has the new certificate", lambda: certificate in run(
                "openssl", "s_client", "-alpn", "h2", "-connect", address, text="", check=False).stdout)

    def restore_into_new_cluster(self, counts):
        self.step("restore into a new cluster")
        self.cluster.end()
        for claim in os.listdir(f"{self.folder}/volumes"):
            if claim.startswith("data-"):
                self.cluster.delete_claim(claim)
        self.install_secured()
        self.await_health()
        self.toolbox().exec("nokv", "backup", "restore", "--backups=/backups/nokv", "3",
                            f"--pd-addr=nokv-pd.{DOMAIN}:2379")
        self.await_health()
        client = self.redis(self.cluster.pods_of("nokv-gateway")[0])
        for key, count in counts.items():
            self.assertGreaterEqual(int(client.get(key)), count)

    def test_tls_and_users(self):
        self.cluster = Cluster(self.network, self.folder, has_zones=False)
        self.install_secured("--set=pd.replicas=1")
        self.start_load()
        with self.assertRaises(redis.AuthenticationError):
            redis.Redis(self.cluster.pods_of("nokv-gateway")[0].address, 6380, ssl=True,
                        ssl_ca_certs=self.redis_options["ssl_ca_certs"]).get("key")
        self.step("grow PD to three members, which replaces all pods at the same time")
        self.upgrade("--set=pd.replicas=3")
        with concurrent.futures.ThreadPoolExecutor() as threads:
            rolls = [threads.submit(self.cluster.roll, owner) for owner in OWNERS[1:]]
            for name in ("nokv-pd-2", "nokv-pd-1"):
                self.cluster.pods[name].await_ready()
            self.cluster.delete("nokv-pd-0")
            self.cluster.create("StatefulSet", "nokv-pd", "nokv-pd-0")
            for roll in rolls:
                roll.result()
        self.await_three_voters()
        self.assertIn('nothing changes for the user "admin"', self.run_hook())
        self.check_renewal()
        self.step("restart everything at the same time, as an upgrade does")
        with concurrent.futures.ThreadPoolExecutor() as threads:
            list(threads.map(self.cluster.roll, OWNERS))
        self.check_containers()
        self.check_gateways_know_each_other()
        self.check_prometheus()
        counts = {counter.key: counter.progress() for counter in self.load.counters}
        self.back_up()
        self.finish_load()
        self.restore_into_new_cluster(counts)
        self.finish()


if __name__ == "__main__":
    if not namespaces.is_inside():
        if reason := namespaces.refusal():
            sys.exit(f"the test can't run: {reason}")
        namespaces.enter()
    unittest.main()
