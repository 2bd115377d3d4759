"""Uses gateways as a cache with libraries for Node.js, whose scripts are in applications/. Meanwhile a
gateway is killed and started again.

Usage: run caches_test PROGRAMS
"""

import os
import subprocess
import threading

from harness import cluster_case, cluster_processes, gateway_case, npm_packages


class Caches:
    """The tests for each kind of gateway."""

    def run_script(self, name, other_port):
        modules = os.path.join(os.path.dirname(cluster_case.PROGRAMS), "npm")
        reason = npm_packages.install(modules)
        if reason:
            self.skipTest(reason)
        urls = [f"redis://127.0.0.1:{port}/0" for port in (self.port, other_port)]
        script = subprocess.Popen(
            ["node", name], cwd=npm_packages.APPLICATIONS, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            env={**os.environ, "NODE_PATH": os.path.join(modules, "node_modules"),
                 "REDIS_URL": urls[0], "OTHER_REDIS_URL": urls[1]})
        self.enter(script)
        timer = threading.Timer(cluster_processes.PATIENCE_SECONDS, script.kill)
        timer.start()
        self.addCleanup(timer.cancel)
        self.addCleanup(script.kill)
        output = ""
        for line in script.stdout:
            output += line
            if line == "restart\n":
                self.gateway.kill()
                self.gateway.start()
                script.stdin.write("restarted\n")
                script.stdin.flush()
        self.assertEqual(script.wait(), 0, output)


class Embedded(Caches, gateway_case.Embedded):
    def test_ioredis(self):
        self.run_script("ioredis_cache.js", self.port)

    def test_node_redis(self):
        self.run_script("node_redis_cache.js", self.port)


class OnCluster(Caches, gateway_case.OnCluster):
    """The scripts use two gateways."""

    def setUp(self):
        super().setUp()
        other, self.other_port = self.cluster.new_gateway("other-gateway", *gateway_case.WAIT)
        other.start()
        self.addCleanup(other.kill)

    def test_ioredis(self):
        self.run_script("ioredis_cache.js", self.other_port)

    def test_node_redis(self):
        self.run_script("node_redis_cache.js", self.other_port)


if __name__ == "__main__":
    cluster_case.main(__doc__)
