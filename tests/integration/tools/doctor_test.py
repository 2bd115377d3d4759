"""Causes each problem that `nokv doctor` claims to find. Unless a case was skipped, the test fails if
the program or the manual has a finding that no case has caused.

usage: run doctor_test FOLDER_OF_PROGRAMS LIBRARY_OF_STALLED_DISK LIBRARY_OF_KERNEL_CLOCK [CASE...]

Many cases need root. None changes the machine's clock or its settings.
"""

import contextlib
import glob
import json
import os
import re
import select
import shutil
import socket
import subprocess
import sys
import time
import unittest

from doctor_case import DoctorCase, enter_namespaces, write
from harness import cluster_processes, memory_group, redis_server
from harness.daemons import free_port

SOURCES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..")
STALLED_DISK = KERNEL_CLOCK = None  # Set below.


class ProcessGroup(memory_group.MemoryGroup):
    """Limits the number of threads instead of the bytes."""

    CONTROLLER, LIMIT_OF_VERSION_1, LIMIT_OF_VERSION_2 = "pids", "pids.max", "pids.max"


def address():
    return f"127.0.0.1:{free_port()}"


def accepts(where):
    with contextlib.suppress(OSError), socket.create_connection(tuple(where.split(":"))):
        return True
    return False


def lines_of(check, lines):
    return [line for line in lines if line["check"].startswith(check)]


class Case(DoctorCase):
    def with_clock(self, shift):
        """A prefix that shifts the wall clock for one process."""
        found = glob.glob("/usr/lib/*/faketime/libfaketime.so.1")
        self.need(found, "libfaketime")
        # libfaketime and jemalloc wait for each other at the start, so the system's allocator goes first.
        return ["env", f"LD_PRELOAD={found[0]} libstdc++.so.6 libc.so.6", f"FAKETIME={shift}",
                "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_FORCE_MONOTONIC_FIX=0"]

    def need_cluster(self):
        self.need(cluster_processes.missing(self.programs) is None, "a build with the cluster")

    def start_redis(self, *flags):
        where = address()
        process = self.start(os.path.join(self.programs, "nokv-redis"), "--addr", where, *flags)
        self.wait_for("the gateway listens", lambda: accepts(where))
        return where, process


class CommandLine(Case):
    def test_without_flags_it_checks_the_current_directory_and_leaves_nothing(self):
        lines = self.finds("")
        self.assertRegex(lines_of("fdatasync", lines)[0]["text"], r"median [\d.]+ ms, worst")
        for check, flag in [("port", "--addr"), ("certificate", "--tls-cert"), ("PD", "--pd-addr")]:
            self.assertEqual(lines_of(check, lines)[0]["result"], "skipped")
            self.assertIn(flag, lines_of(check, lines)[0]["text"])
        self.finds("", "--workdir", "not/yet/there/")
        self.assertEqual(os.listdir(self.folder), [])

    def test_text_is_aligned_and_escaped(self):
        name = os.fsdecode(b"a\x1b[2J\n\xff")
        result = self.run_doctor("--workdir", write(self.path(name)))
        self.assertIn(r"a\x1b[2J\x0a\xff", result.stdout)
        for line in result.stdout.splitlines():
            self.assertRegex(line, r"^((ok     |skipped|warning|PROBLEM)  \w.{12}  \S| {24}-> )")
        self.assertRegex(result.stderr, r"nokv: 1 problem, \d warnings?\n$")
        self.assertIn(r"\x1b[2J", self.run_doctor("--addr", name).stderr)

    def test_wrong_flags_are_refused(self):
        for flags in (["--none"], ["other"], ["--workdir", ""], ["--timeout", "0s"], ["serve"],
                      ["--memory", "much"], ["--addr", "nowhere"], ["pd", "--store-id", "1"],
                      ["--tls-cert", "alone.pem"], ["--pd-addr", "a:1,"],
                      ["redis", "--addr", "a b:1"], ["redis", "--pd-addr", "a:1", "--workdir", "x"]):
            result = self.run_doctor(*flags)
            self.assertEqual((result.returncode, result.stdout), (2, ""), flags)

    def test_a_topology_file_that_hangs(self):
        os.mkfifo(self.path("pipe"))
        result = self.run_doctor("--config", "pipe", "--timeout", "300ms")
        self.assertEqual(result.returncode, 1)
        self.assertIn("pipe can't be read within 300ms", result.stderr)

    def test_it_takes_every_flag_of_the_daemons(self):
        self.need_cluster()
        for command in ([self.nokv, "serve"], [self.nokv, "pd"],
                        [os.path.join(self.programs, "nokv-redis")]):
            shown = subprocess.run([*command, "--help"], capture_output=True, text=True).stdout
            flags = []
            for names, value in re.findall(r"^  (--[\w,-]+)( \S)?", shown, re.MULTILINE):
                for name in set(names.split(",")) - {"--help", "--version"}:
                    example = {"--scope": "host", "--timeout": "60s"}.get(name, "1")
                    flags += [name, example] if value else [name]
            self.assertIn("--log-level", flags)
            flags = [word for i, word in enumerate(flags)
                     if not {"--raft-config", "--addr-scope"} & set(flags[max(i - 1, 0):i + 1])]
            # The command line is accepted, so the doctor gets as far as the topology file.
            result = self.run_doctor(*flags)
            self.assertEqual(result.returncode, 1, result.stderr)
            self.assertIn("No such file", result.stderr)


class Disk(Case):
    def tmpfs(self, options):
        return self.mount("-t", "tmpfs", "-o", options, "none")

    def ext4(self, folder, options):
        self.need(shutil.which("mkfs.ext4"), "mkfs.ext4")
        image = write(os.path.join(folder, "image"))
        os.truncate(image, 64 << 20)
        subprocess.run(["mkfs.ext4", "-q", "-O", "^has_journal", image], check=True)
        return self.mount("-o", f"loop,{options}", image)

    def test_a_path_that_is_no_directory(self):
        self.finds("directory_unusable", "--workdir", write(self.path("file")) + "/data")
        os.symlink("not-mounted", self.path("link"))
        self.finds("directory_unusable", "--workdir", "link/data")

    def test_a_directory_of_another_user(self):
        stranger = self.as_stranger()
        os.mkdir(self.path("closed"), 0o700)
        self.finds("", "--workdir", "own", prefix=stranger)
        write(self.path("own", "LOCK"), mode=0o644)
        for directory in ("new", "closed/data", "own"):
            self.finds("directory_not_writable", "--workdir", directory, prefix=stranger)

    def test_a_running_database_is_found_and_left_alone(self):
        where, process = self.start_redis("--workdir", "data")
        port = int(where.split(":")[1])
        self.wait_for("a write", lambda: cluster_processes.ask(port, "SET", "k", "v") == b"+OK\r\n")
        flags = ["redis", "--workdir", "data", "--addr", where, "--durability", "L2"]
        lines = self.finds("directory_in_use port_in_use", *flags)
        self.assertIn(f"process {process.pid} ", lines[0]["text"])
        self.assertEqual(cluster_processes.ask(port, "GET", "k"), b"$1\r\nv\r\n")
        process.kill()
        process.wait()
        self.finds("", *flags)

    def test_file_systems_that_lose_data_or_take_none(self):
        self.finds("file_system_in_memory", "--workdir", self.tmpfs("size=2g") + "/new")
        self.finds("file_system_read_only", "--workdir", self.tmpfs("size=2g,ro"))
        layers = self.tmpfs("size=2g")
        for name in ("lower", "upper", "work"):
            os.mkdir(os.path.join(layers, name))
        self.finds("file_system_overlay", "--workdir", self.mount(
            "-t", "overlay", "-o",
            f"lowerdir={layers}/lower,upperdir={layers}/upper,workdir={layers}/work", "none"))

    def test_a_file_system_without_barriers(self):
        self.need_root()
        self.finds("file_system_no_barrier", "--workdir", self.ext4(self.folder, "nobarrier"))

    def test_a_file_system_of_a_program_that_then_hangs(self):
        self.need_root()
        self.need(shutil.which("bindfs"), "bindfs")
        for name in ("real", "served"):
            os.mkdir(self.path(name))
        server = self.start("bindfs", "-f", "real", "served")
        self.wait_for("the mount", lambda: os.path.ismount(self.path("served")) or server.poll() is not None)
        self.need(server.poll() is None, "FUSE")
        self.addCleanup(subprocess.run, ["umount", "--lazy", "--no-canonicalize", self.path("served")])
        self.addCleanup(server.kill)
        self.finds("file_system_not_local", "--workdir", "served")
        self.wait_for("an empty folder", lambda: not os.listdir(self.path("real")))
        cluster_processes.pause(server)
        self.finds("disk_hangs", "--workdir", "served/data", "--timeout", "300ms")

    def test_little_space_and_few_inodes(self):
        self.finds("space_low", "--workdir", self.tmpfs("size=300m"))
        self.finds("space_too_low", "--workdir", self.tmpfs("size=8k"))
        self.finds("inodes_low", "--workdir", self.tmpfs("size=2g,nr_inodes=100"))
        self.finds("inodes_too_low", "--workdir", self.tmpfs("size=2g,nr_inodes=1"))

    def test_a_disk_that_fails_to_write(self):
        below = self.tmpfs("size=16m")
        volume = self.ext4(below, "errors=continue")
        with contextlib.suppress(OSError), open(os.path.join(below, "rest"), "wb", 0) as file:
            while file.write(bytes(1 << 20)):
                pass
        self.finds("sync_fails", "--workdir", volume)

    def test_a_disk_that_hangs_or_is_slow(self):
        stall = write(self.path("stall"))
        variables = {"LD_PRELOAD": STALLED_DISK, "NOKV_STALLED_WHILE": stall}
        os.mkdir(self.path("data"))
        self.finds("disk_hangs", "--workdir", "data", "--timeout", "300ms", variables=variables)
        self.assertEqual(os.listdir(self.path("data")), [])

        variables["NOKV_STALLED_WHILE"] = stall = write(self.path("second stall"))
        doctor = self.start(self.nokv, "doctor", "--json", "--timeout", "80s", text=True,
                            env={**os.environ, **variables}, stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE)
        self.wait_for("the disk stalls", lambda: os.path.exists(stall + ".felt"))
        time.sleep(1)
        self.assertIn("waiting for the disk of .", doctor.stderr.readline())
        os.unlink(stall)
        line = lines_of("fdatasync", json.load(doctor.stdout)["checks"])[0]
        self.assertEqual((line["finding"], doctor.wait()), ("sync_slow", 0))
        self.caused.add((line["finding"], line["result"]))


class Machine(Case):
    def test_limits_of_the_process(self):
        for name, limit in [("open_files_too_low", "--nofile=40"), ("open_files_low", "--nofile=1024"),
                            ("file_size_too_low", "--fsize=0"), ("file_size_low", f"--fsize={1 << 30}"),
                            ("address_space_too_low", f"--as={600 << 20}"),
                            ("address_space_low", f"--as={8 << 30}")]:
            self.finds(name, "--memory", "400MiB", prefix=["prlimit", limit])

    def test_only_the_hard_limit_of_open_files_counts_against_the_clients(self):
        for clients, result in [("3000", "ok"), ("4000", "warning")]:
            lines = self.checks("--maxclients", clients, "--addr", address(),
                                prefix=["prlimit", "--nofile=100:4096"])
            self.assertEqual(lines_of("open files", lines)[0]["result"], result)

    def test_few_processes(self):
        stranger = [*self.as_stranger(), "prlimit"]
        self.finds("processes_low", "--workdir", "own", prefix=[*stranger, "--nproc=100"])
        self.finds("processes_too_low", "--workdir", "own", "--pd-addr", address(),
                   "--addr", f"localhost:{free_port()}", prefix=[*stranger, "--nproc=1"])

    def test_a_container_with_few_processes(self):
        with contextlib.ExitStack() as stack:
            try:
                group = stack.enter_context(ProcessGroup("doctor", 9))
            except OSError as error:
                self.need(False, f"a control group: {error}")
            self.finds("processes_low", prefix=group.limited([]))
            # Two shells wait for the doctor, and take two places of the group.
            crowded = group.limited(["sh", "-c", 'sh -c \'"$@"; exit\' sh "$@"; exit', "sh"])
            self.finds("processes_too_low", prefix=crowded)

    def test_a_small_container(self):
        self.need(memory_group.missing() is None, "control groups")
        with memory_group.MemoryGroup("doctor", 256 << 20) as group:
            self.finds("", prefix=group.limited([]))
            self.finds("memory_low", "--memory", "240MiB", prefix=group.limited([]))
            self.finds("memory_too_low", "--memory", "1GiB", prefix=group.limited([]))

    def test_a_wrong_date(self):
        for date in ("@1999-01-01 00:00:00", "@2150-01-01 00:00:00"):
            self.finds("clock_wrong_date", prefix=self.with_clock(date))

    def test_a_clock_that_is_not_synchronised(self):
        # adjtimex() returns 0 for a good clock, 1 before a leap second, and 5 without NTP.
        for state, finding in [(0, None), (1, None), (-1, None), (5, "clock_not_synchronised")]:
            lines = self.finds(finding or "", variables={"LD_PRELOAD": KERNEL_CLOCK,
                                                         "NOKV_CLOCK_STATE": str(state)})
            self.assertEqual(lines_of("clock", lines)[0]["finding"], finding)

    def test_ports_in_use(self):
        free = address()
        self.finds("", "--addr", free, "--metrics-addr", address())
        self.finds("port_in_use", "--addr", free, "--metrics-addr", free)
        with socket.create_server(("127.0.0.1", 0)) as listener:
            self.finds("port_in_use", "--metrics-addr", f"localhost:{listener.getsockname()[1]}")

    def test_ports_of_other_machines_and_of_root(self):
        stranger = self.as_stranger()
        self.finds("port_not_local", "--addr", "192.0.2.1:20160")
        self.finds("port_not_local", "--addr", "nowhere.invalid:20160")
        self.finds("port_privileged", "--workdir", "own", "--addr", "127.0.0.1:80", prefix=stranger)


class Certificates(Case):
    def refuses(self, words, *flags):
        lines = self.finds("tls_file_unusable", *flags)
        self.assertIn(words, lines_of("certificate", lines)[0]["text"])

    def test_files_that_do_not_fit(self):
        flags = self.new_tls()
        self.new_tls("other")
        self.finds("", *flags)
        self.finds("tls_file_missing", *self.tls("absent"))
        self.finds("tls_file_missing", variables={"NOKV_TLS_CERT": "a", "NOKV_TLS_KEY": "b"})
        self.finds("tls_file_missing", *flags[2:], "--pd-addr", address())
        self.refuses("letter", *self.tls(key=write(self.path("letter"), "dear reader")))
        self.refuses("does not match", *self.tls(key=self.path("other", "node-key.pem")))
        self.refuses("unknown CA", *self.tls(ca="other"))
        for mode, names in [(0o640, ""), (0o644, "tls_key_exposed")]:
            os.chmod(self.path("tls", "node-key.pem"), mode)
            self.finds(names, *flags)

    def test_a_key_of_another_user(self):
        flags = self.new_tls()
        self.finds("tls_file_unreadable", "--workdir", "own", *flags, prefix=self.as_stranger())

    def test_a_file_that_hangs(self):
        flags = self.new_tls()
        os.unlink(self.path("tls", "ca.pem"))
        os.mkfifo(self.path("tls", "ca.pem"))
        # A gateway has no disk, which could exceed the short time too.
        self.finds("tls_file_unreadable", "redis", "--addr", address(), "--pd-addr", address(), *flags,
                   "--timeout", "300ms")

    def test_dates(self):
        def certificate(shift, days):
            self.certs("node", "--days", str(days), prefix=self.with_clock(shift))
            return self.tls()

        self.certs("ca", prefix=self.with_clock("-30d"))
        self.refuses("has expired", *certificate("-20d", 10))
        self.refuses("not yet valid", *certificate("+2d", 100))
        self.finds("tls_expires_soon", *certificate("-20d", 25))
        self.finds("", *certificate("-4d", 7))
        self.finds("", *certificate("-20d", 40))

    def test_names(self):
        self.need_cluster()
        self.certs("ca")
        self.certs("node", "--host", "db1.invalid")
        self.certs("client", "alice")
        pd = ["pd", "--workdir", "pd", "--addr", address()]
        self.finds("", *pd, *self.tls(), "--advertise-addr", "db1.invalid:1")
        self.finds("tls_wrong_host", *pd, *self.tls(), "--advertise-addr", "db2.invalid:1")
        self.finds("tls_not_a_node", *pd, *self.tls("alice"))
        # On Kubernetes, a gateway advertises its pod's IP address, which no certificate has.
        self.finds("", "redis", "--addr", address(), *self.tls(), "--advertise-addr", "192.0.2.1:1")


class Peers(Case):
    def setUp(self):
        super().setUp()
        self.need_cluster()

    def start_pd(self, *flags, where=None):
        where = where or address()
        process = self.start(self.nokv, "pd", "--workdir", where, "--addr", where, *flags)
        self.wait_for("the port is open", lambda: accepts(where))
        return where, process

    def status(self, pd, *flags):
        shown = subprocess.run([self.nokv, "status", "--json", "--pd-addr", pd, *flags],
                               capture_output=True, text=True, check=False)
        return json.loads(shown.stdout or "{}")

    def start_serving_pd(self, *flags):
        where, process = self.start_pd(*flags)
        subprocess.run([self.nokv, "init", "--pd-addr", where, *flags], capture_output=True, check=True)
        self.wait_for("PD is up", lambda: self.status(where, *flags).get("pd", {}).get("is_up"))
        return where, process

    def test_a_cluster_from_its_first_process_to_a_lost_store(self):
        with cluster_processes.Cluster(self.programs, self.path("cluster"), pds=3) as cluster:
            config = ["--config", cluster.config]
            self.finds("peer_not_listening", *config, "--member", "1")
            self.finds("peer_not_listening pd_unreachable", *config, "--store-id", "1")
            cluster.start()
            self.finds("", "redis", *config, "--addr", address())
            new_store = ["serve", "--workdir", "new", "--addr", address(),
                         "--pd-addr", cluster.pd_addresses[2]]
            lines = self.finds("", *new_store)
            self.assertEqual([line["result"] for line in lines_of("PD", lines) + lines_of(
                "store", lines) + lines_of("clock and PD", lines)], ["ok"] * 7)
            store = cluster.topology["stores"][0]["addr"]
            self.finds("peer_other_program", "--pd-addr", store)
            self.finds("peer_other_program", *new_store, "--peer", f"9={cluster.pd_addresses[1]}")

            cluster.stores[3].kill()
            lines = self.finds("", *config, "--store-id", "3")
            self.assertEqual([line["check"] for line in lines_of("store", lines)],
                             ["store 1", "store 2"])
            self.wait_for("the status", lambda: any(
                store["id"] == 3 and store["state"] != "up"
                for store in self.status(cluster.pd_address).get("stores", [])))
            self.finds("peer_down", *new_store)

    def test_a_store_needs_more_space_than_a_database(self):
        small = ["--workdir", self.mount("-t", "tmpfs", "-o", "size=300m", "none")]
        pd, _ = self.start_serving_pd()
        self.finds("space_too_low", "serve", *small, "--addr", address(), "--pd-addr", pd)

    def test_names_and_routes(self):
        self.need_root()  # In the test's own network, no packet can leave.
        self.finds("peer_name_unknown pd_unreachable", "--pd-addr", "nowhere.invalid:2379")
        # The first container of a compose file can't look up the others yet.
        self.finds("peer_name_unknown", "pd", "--workdir", "pd", "--addr", "0.0.0.0:2379",
                   "--advertise-addr", "pd1.invalid:2379", "--join", "pd1.invalid:2379,pd2.invalid:2379")
        self.finds("peer_no_route", "--pd-addr", "192.0.2.1:2379")

    def test_a_peer_that_drops_packets(self):
        # While the queue of a listener is full, the kernel drops new attempts as a firewall does.
        with socket.create_server(("127.0.0.1", 0), backlog=0) as listener:
            host, port = listener.getsockname()
            with socket.create_connection((host, port)):
                self.wait_for("a connection", lambda: select.select([listener], [], [], 0)[0])
                lines = self.finds("peer_silent", "redis", "--addr", address(),
                                   "--pd-addr", f"{host}:{port}", "--timeout", "300ms")
        self.assertIn("does not accept the connection", lines_of("PD", lines)[0]["text"])

    def test_silent_peers_are_called_at_the_same_time(self):
        with contextlib.ExitStack() as stack:
            listeners = [stack.enter_context(socket.create_server(("127.0.0.1", 0)))
                         for _ in range(8)]
            flags = ["--pd-addr", ",".join(f"127.0.0.1:{x.getsockname()[1]}" for x in listeners)]
            doctor = self.start(self.nokv, "doctor", *flags, "--timeout", "1h")
            for listener in listeners:
                listener.settimeout(cluster_processes.PATIENCE_SECONDS)
                stack.enter_context(listener.accept()[0])
            doctor.kill()
            lines = self.checks(*flags, "--timeout", "300ms")
            self.assertEqual([line["finding"] for line in lines_of("PD", lines)], ["peer_silent"] * 8)

    def test_a_pd_that_is_stopped_or_another_program(self):
        pd, process = self.start_pd()
        cluster_processes.pause(process)
        # A gateway has no disk, which could exceed the short time too.
        self.finds("peer_silent", "redis", "--addr", address(), "--pd-addr", pd, "--timeout", "300ms")
        self.finds("peer_other_program", "--pd-addr", self.start_redis()[0])

    def test_a_clock_that_differs_and_two_clusters(self):
        pd, _ = self.start_serving_pd()
        self.finds("pd_clusters_differ", "--pd-addr", f"{pd},{self.start_serving_pd()[0]}")
        for shift, words in [("+10m", "ahead of"), ("-10m", "behind")]:
            lines = self.finds("clock_differs_from_pd", "--pd-addr", pd, prefix=self.with_clock(shift))
            self.assertIn(words, lines_of("clock and PD", lines)[0]["text"])

    def test_a_pd_that_waits_for_its_founder(self):
        where = address()
        self.start_pd("--join", f"{address()},{where}", where=where)
        self.finds("pd_not_serving", "--pd-addr", where)

    def test_tls(self):
        flags = self.new_tls()
        other = self.new_tls("other")
        pd, _ = self.start_serving_pd(*flags)
        self.start(self.nokv, "serve", "--workdir", "store", "--addr", address(), "--pd-addr", pd, *flags)
        self.wait_for("a store", lambda: self.status(pd, *flags).get("stores"))
        self.wait_for("the store listens", lambda: accepts(self.status(pd, *flags)["stores"][0]["address"]))
        self.assertEqual(lines_of("store ", self.finds("", "--pd-addr", pd, *flags))[0]["result"], "ok")
        self.finds("peer_tls_mismatch", "--pd-addr", pd)
        self.finds("peer_tls_mismatch", "--pd-addr", pd, *other)
        self.finds("peer_tls_mismatch", "--pd-addr", self.start_serving_pd()[0], *flags)

        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-noenc", "-subj", "/CN=guest", "-days", "100",
                        "-addext", "basicConstraints=CA:FALSE", "-CA", "ca.pem", "-CAkey", "ca-key.pem",
                        "-keyout", "guest-key.pem", "-out", "guest.pem"],
                       cwd=self.path("tls"), check=True, capture_output=True)
        self.finds("peer_denies_access", "--pd-addr", pd, *self.tls("guest"), "--tls-node-name", "guest")


def listed(path, pattern):
    """The pairs of a finding's name and its level in a file of the sources."""
    with open(os.path.join(SOURCES, path), encoding="utf-8") as file:
        return {(name, level.lower()) for name, level in re.findall(pattern, file.read())}


def main():
    global STALLED_DISK, KERNEL_CLOCK
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    DoctorCase.programs, STALLED_DISK, KERNEL_CLOCK = map(os.path.abspath, sys.argv[1:4])
    with redis_server.scratch() as DoctorCase.scratch:
        os.chmod(DoctorCase.scratch, 0o755)
        DoctorCase.has_namespaces = enter_namespaces(DoctorCase.scratch)
        result = unittest.main(argv=[sys.argv[0], *sys.argv[4:]], verbosity=2, exit=False).result
    claimed = listed("cmd/nokv/doctor/findings.h", r'\{"(\w+)",\s+Level::k(\w+)\}')
    documented = listed("docs/reference/cli.md", r"\n\| `(\w+)` \| (problem|warning) \|")
    if claimed != documented:
        sys.exit(f"the program and docs/reference/cli.md differ in {sorted(claimed ^ documented)}")
    missed = sorted(claimed ^ DoctorCase.caused)
    print(f"{len(DoctorCase.caused)} of {len(claimed)} findings were caused; missing: {missed}")
    is_complete = len(sys.argv) == 4 and not result.skipped
    sys.exit(not result.wasSuccessful() or (is_complete and bool(missed)))


if __name__ == "__main__":
    main()
