"""Checks the grouped help, aliases, NOKV_PD_ADDR, bash completion and the reference of all flags.

usage: command_line_test.py FOLDER_OF_PROGRAMS [unittest arguments]
"""

import contextlib
import difflib
import os
import re
import runpy
import shlex
import subprocess
from pathlib import Path
from unittest import mock

from harness import cluster_case, redis_server
from harness.daemons import free_port

SOURCES = Path(__file__).resolve().parents[3]
GENERATOR = "docs/reference/configuration.py"
INVALID = "address-without-port"


def pd_variable(value):
    return mock.patch.dict(os.environ, NOKV_PD_ADDR=value)


class Case(cluster_case.Case):
    def setUp(self):
        super().setUp()
        self.enterContext(contextlib.chdir(self.scratch))

    def nokv(self, line):
        result = self.run_program("nokv", *shlex.split(line))
        self.assertEqual(result.returncode, 0, f"{line}: {result.stderr}")
        return result.stdout.strip()


class Commands(Case):
    def test_each_command_is_in_a_group(self):
        groups = dict(re.findall(r"(?m)^(\w.*):\n((?:  .*\n)+)", self.nokv("--help")))
        self.assertNotIn("Subcommands", groups)
        for title, name in [("Database directory", "get"), ("Keys of a cluster", "kv"),
                            ("Daemons", "serve"), ("Daemons", "doctor")]:
            self.assertIn(f"  {name} ", groups[title])

    def test_put_and_set_are_commands_and_also_keys(self):
        for verb in "put", "set":
            self.nokv(f"{verb} --workdir db put {verb}")
            self.assertEqual(self.nokv("get --workdir db put"), verb)


class PdVariable(Case):
    def test_clients_use_it_and_daemons_of_a_topology_do_not(self):
        with pd_variable(INVALID):
            self.cluster.start()
        address = self.cluster.topology["pd"]["addr"]
        with pd_variable(address):
            # A read comes first, so that no write can go to a cluster at the default address.
            self.assertIn(address, self.nokv("pd-member list"))
            for verb in "put", "set":
                self.nokv(f"kv {verb} set {verb}")
                self.assertEqual(self.nokv("kv get set"), verb)
        with pd_variable(INVALID):
            self.assertEqual(self.nokv(f"kv get --pd-addr {address} set"), "set")
            self.assertIn(address, self.nokv(f"pd-member list --config '{self.cluster.config}'"))

    def test_a_gateway_without_another_target_serves_that_cluster(self):
        self.cluster.start()
        self.write()
        with pd_variable(self.cluster.topology["pd"]["addr"]):
            gateway = redis_server.Nokv(os.path.join(cluster_case.PROGRAMS, "nokv-redis"), None)
        self.addCleanup(gateway.kill)
        self.assertEqual(gateway.connect().ask("GET", "kept"), redis_server.bulk("yes"))

    def test_a_mistake_opens_no_embedded_database(self):
        for value, line, word in [(INVALID, "", "NOKV_PD_ADDR"), ("pd:2379", "--durability L1", "NOKV_PD_ADDR"),
                                  ("", "--pd-addr ''", "is empty"), ("", "--config ''", "is empty")]:
            with self.subTest(line), pd_variable(value):
                self.refused(["nokv-redis", *shlex.split(line)], word, codes=(cluster_case.USAGE,))
        self.assertFalse(os.path.exists("nokv-data"))

    def test_an_invalid_value_is_named(self):
        for line in ["kv get k", "txn", "mvcc k", "status", "hot", "region list", "store list",
                     "user list", "auth status", "backup create --backups b",
                     "backup restore --backups b 1"]:
            with self.subTest(line), pd_variable(INVALID):
                self.refused(["nokv", *line.split()], INVALID, "NOKV_PD_ADDR",
                             codes=(cluster_case.USAGE,))
        with pd_variable(INVALID):
            self.refused(["nokv", "doctor", "redis"], INVALID, codes=(cluster_case.USAGE,))

    def test_an_empty_value_is_no_target(self):
        with pd_variable(""):
            self.refused(["nokv", "user", "list"], "is required", codes=(cluster_case.USAGE,))

    def test_it_changes_nothing_beside_another_target(self):
        self.nokv("set --workdir db k v")
        self.enterContext(pd_variable(INVALID))
        self.nokv("backup create --workdir db --backups b")
        self.nokv("backup restore --backups b 1 --to restored")
        self.assertEqual(self.nokv("get --workdir restored k"), "v")
        self.assertNotIn(INVALID, repr(self.run_program("nokv", "doctor")))
        redis_server.Nokv(os.path.join(cluster_case.PROGRAMS, "nokv-redis"), "db").kill()
        unused = f"127.0.0.1:{free_port()}"
        for line in ["user list --workdir db", "user list --workdir ''", "status --config absent",
                     "backup restore --backups b 1 --to ''", "import --rdb absent --workdir new",
                     "region recover --workdir db --all", f"hot --expvar {unused}",
                     f"serve --workdir store --addr {unused}"]:
            result = self.run_program("nokv", *shlex.split(line))
            with pd_variable(""):
                self.assertEqual(vars(result), vars(self.run_program("nokv", *shlex.split(line))))


class Completion(Case):
    def complete(self, line):
        program, *words = line.split(" ")
        script = ('source "$0"; COMP_WORDS=("$@") COMP_CWORD=$(($# - 1)); _nokv "$1" "${!#}"; '
                  'echo "${COMPREPLY[@]}"')
        return subprocess.check_output(
            ["bash", "-c", script, SOURCES / "deploy/completion.bash",
             os.path.join(cluster_case.PROGRAMS, program), *words], text=True).strip()

    def test_commands_and_flags_are_completed(self):
        for line, expected in {"nokv ba": "backup", "nokv store safe": "safe-to-stop",
                               "nokv kv scan --limit 1 --pd": "--pd-addr",
                               "nokv-redis --raft-c": "--raft-config",
                               "nokv-config v": "validate"}.items():
            self.assertEqual(self.complete(line), expected)

    def test_aliases_are_completed(self):
        self.assertEqual(self.complete("nokv pu"), "put")
        self.assertEqual(self.complete("nokv kv set --tt"), "--ttl")

    def test_values_are_left_to_bash_and_nothing_runs(self):
        for line in "nokv get --workdir ", "nokv set --workdir db -- k ":
            self.assertEqual(self.complete(line), "")
        self.assertFalse(os.path.exists("db"))


class Reference(Case):
    def test_it_has_every_flag_as_the_programs_describe_it(self):
        generator = runpy.run_path(str(SOURCES / GENERATOR))
        page = generator["PAGE"].read_text()
        current = generator["page"](Path(cluster_case.PROGRAMS))
        changes = "".join(difflib.unified_diff(page.splitlines(True), current.splitlines(True)))
        if changes:
            self.fail(f"{changes}\nThe reference is stale. Run: {GENERATOR} {cluster_case.PROGRAMS}")
        # The generator must not drop a flag either.
        sections = dict(re.findall(r"(?ms)^#+ (.*?)\n(.*?)(?=^#|\Z)", page))
        self.assertIn("nokv region split", sections)
        for command in filter(lambda title: title.startswith("nokv"), sections):
            titles = [command, *re.findall(r"Further flags: \[(.*?)\]", sections[command])]
            rows = "".join(sections[title] for title in titles)
            shown = self.run_program(*command.split(), "--help").stdout
            for flag in re.findall(r"(?m)^  (--[\w-]+)", shown):
                self.assertRegex(rows, rf"\| `{flag}[ ,`]", command)


if __name__ == "__main__":
    cluster_case.main(__doc__)
