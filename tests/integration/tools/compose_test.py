"""Runs the commands of the compose files as processes. A service gets free ports of the loopback address in
place of its own, and a folder for its volume. tests/docker.sh runs the same files in containers.

usage: run compose_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import collections
import os
import pathlib
import re
import shlex
import shutil

import yaml

from harness import cluster_case, cluster_processes as processes, redis_server, secured_cluster
from harness.daemons import Group, free_port

DEPLOY = pathlib.Path(__file__).resolve().parents[3] / "deploy"
LEFT_OUT = ("prometheus", "nokv-certs", "nokv-redis2")
PDS = ("nokv-pd", "nokv-pd2", "nokv-pd3")


class Project(Group):
    must_run = False

    def __init__(self, folder, *files):
        super().__init__(folder)
        self.services = collections.defaultdict(dict)
        for file in files:
            for name, service in yaml.safe_load((DEPLOY / file).read_text())["services"].items():
                self.services[name].update({**service, "volumes": [
                    *self.services[name].get("volumes", []), *service.get("volumes", [])]})
        self.ports = collections.defaultdict(free_port)  # By service and port.
        self.paths = {}  # Those that all containers share.

    def address(self, service, port):
        return f"127.0.0.1:{self.ports[service, str(port)]}"

    def volume(self, name):
        return os.path.join(self.folder, "volumes", name)

    def command(self, name):
        service, paths = self.services[name], dict(self.paths)
        for source, target, *_ in (mount.split(":") for mount in service["volumes"]):
            paths.setdefault(target, str(DEPLOY / source) if source.startswith("./") else self.volume(source))
            if not source.startswith("./"):
                os.makedirs(self.volume(source), exist_ok=True)

        def translate(word):
            word = re.sub(r"\b(nokv-\w+|0\.0\.0\.0|127\.0\.0\.1):(\d+)", lambda found: self.address(
                found[1] if found[1] in self.services else name, found[2]), word)
            return re.sub("|".join(paths), lambda found: paths[found[0]], word) if paths else word

        words = service["command"]
        if isinstance(words, str):
            words = shlex.split(re.sub(r"--replica-port \d+|\$\{.*\}", "", words))
        variables = [f"{key}={value}" for key, value in service.get("environment", {}).items()]
        return ["env", f"PATH={cluster_case.PROGRAMS}:{os.environ['PATH']}", *map(translate, variables + words)]

    def up(self, *names):
        """Starts these services or all. Those that ended are started again, as by Compose."""
        self.kill()
        self.added = []
        for name in names or [name for name in self.services if name not in LEFT_OUT]:
            self.add(self.daemon(name, self.command(name)))

    def exit_code(self, name):
        return next(each for each in self.added if each.name == name).process.wait(self.patience_seconds)

    def log(self, name):
        return pathlib.Path(self.folder, name + ".log").read_text()

    def ask(self, *words):
        return processes.ask(self.ports["nokv-redis", "6380"], *words)


class Compose(cluster_case.BaseCase):
    def test_only_the_first_start_creates_a_cluster(self):
        project = self.cluster = self.enter(Project(self.enter(redis_server.scratch()), "docker-compose.yml"))

        def check_data():
            self.assertEqual(project.exit_code("nokv-init"), 0)
            self.wait_for("the key", lambda: project.ask("GET", "kept") == b"$3\r\nyes\r\n")

        project.up()
        self.wait_for("a write", lambda: project.ask("SET", "kept", "yes") == b"+OK\r\n")
        check_data()
        self.wait_for("three voters", lambda: 3 == sum(
            member["is_voter"] and member["is_current"]
            for member in processes.pd_members(cluster_case.PROGRAMS, project.address("nokv-pd", 2379)) or []))
        project.up()
        check_data()

        # The volumes of an older compose file have no mark either.
        for lost in (["pd"], ["pd", "init"]):
            project.kill()
            for volume in lost:
                shutil.rmtree(project.volume(volume))
            project.up()
            check_data()
            self.assertEqual(project.exit_code("nokv-pd"), cluster_case.FAILURE)
            self.assertIn("pd-member remove", project.log("nokv-pd").splitlines()[-1])

        project.kill()
        for volume in ("pd", "pd-2", "pd-3"):
            shutil.rmtree(project.volume(volume))
        project.up(*PDS, "nokv-init")
        self.assertEqual(project.exit_code("nokv-init"), 0)
        self.wait_for("PD waits", lambda: "waits for `nokv init`" in processes.page(
            project.ports["nokv-pd", "9100"], "/readyz")[1])
        self.assertEqual(project.log("nokv-init").count("created cluster"), 1)

    def test_the_secure_file_creates_a_cluster_with_users(self):
        folder = self.enter(redis_server.scratch())
        project = self.cluster = self.enter(Project(folder, "docker-compose.yml", "docker-compose.secure.yml"))
        authority = secured_cluster.Authority(cluster_case.PROGRAMS, os.path.join(folder, "certs"))
        authority.node()
        password = pathlib.Path(folder, "password")
        password.write_text(os.urandom(16).hex())
        project.paths = {"/etc/nokv/tls": os.path.dirname(authority.ca), "/run/secrets/admin-password": str(password)}
        for _ in range(2):
            project.up(*PDS, "nokv-node1", "nokv-init", "nokv-users")
            self.assertEqual([project.exit_code("nokv-init"), project.exit_code("nokv-users")], [0, 0],
                             project.ends_of_logs())
        self.assertEqual(project.log("nokv-init").count("created cluster"), 1)


if __name__ == "__main__":
    cluster_case.main(__doc__)
