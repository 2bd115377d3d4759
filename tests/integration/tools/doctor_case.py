"""Runs `nokv doctor` for doctor_test.py, and notes which findings the tests have caused.

As root, the tests get namespaces of their own. Their mounts are then invisible to others, their
network has only the loopback, and names are looked up only in /etc/hosts.
"""

import ctypes
import json
import os
import shutil
import subprocess
import tempfile

from harness import cluster_case

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
PATIENCE_SECONDS = 90
STRANGER = 61_234  # A user without processes or files.
# These depend on the machine that runs the test.
AMBIENT = {"clock_not_synchronised", "file_system_in_memory", "file_system_no_barrier",
           "file_system_not_local", "file_system_overlay", "inodes_low", "open_files_low",
           "processes_low", "space_low", "sync_slow"}


def enter_namespaces(folder):
    """False if this process may not have any."""
    if os.geteuid() != 0 or shutil.which("ip") is None:
        return False
    if ctypes.CDLL(None).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
        return False
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    # This fails in a chroot. Mounts would then be seen outside.
    if subprocess.run(["mount", "--make-rprivate", "/"], capture_output=True).returncode != 0:
        return False
    lookups = os.path.join(folder, "nsswitch.conf")
    with open(lookups, "w", encoding="utf-8") as file:
        file.write("passwd: files\ngroup: files\nhosts: files\n")
    os.chmod(lookups, 0o644)
    return subprocess.run(["mount", "--bind", lookups, "/etc/nsswitch.conf"]).returncode == 0


def write(path, text="", mode=0o600):
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    os.chmod(path, mode)
    return path


class DoctorCase(cluster_case.BaseCase):
    poll_seconds = 0.02
    programs = scratch = None  # The test's main program sets these three.
    has_namespaces = False
    caused = set()

    def setUp(self):
        self.folder = tempfile.mkdtemp(dir=self.scratch)
        os.chmod(self.folder, 0o755)
        self.nokv = os.path.join(self.programs, "nokv")

    def path(self, *names):
        return os.path.join(self.folder, *names)

    def need(self, holds, what):
        if not holds:
            self.skipTest(f"this needs {what}")

    def need_root(self):
        self.need(self.has_namespaces, "root and namespaces")

    def run_doctor(self, *flags, prefix=(), variables=None):
        if "--timeout" not in flags:
            flags = (*flags, "--timeout", "60s")
        return subprocess.run([*prefix, self.nokv, "doctor", *flags], cwd=self.folder, text=True,
                              env={**os.environ, **(variables or {})}, capture_output=True,
                              stdin=subprocess.DEVNULL, timeout=2 * PATIENCE_SECONDS, check=False)

    def checks(self, *flags, **options):
        """The lines of the report, which must agree with its counts and its exit code."""
        result = self.run_doctor(*flags, "--json", **options)
        self.assertTrue(result.stdout, result)
        report = json.loads(result.stdout)
        results = [line["result"] for line in report["checks"]]
        self.assertEqual((report["problems"], report["warnings"]),
                         (results.count("problem"), results.count("warning")))
        self.assertEqual(result.returncode, 1 if report["problems"] else 0, result)
        for line in report["checks"]:
            is_finding = line["result"] in ("warning", "problem")
            self.assertEqual((bool(line["finding"]), bool(line["next_step"])), (is_finding,) * 2)
        return report["checks"]

    def finds(self, names, *flags, **options):
        """Checks that the doctor finds these and nothing else. Returns its lines."""
        lines = self.checks(*flags, **options)
        wanted = set(names.split())
        found = {line["finding"] for line in lines if line["finding"]}
        self.assertEqual(found - (AMBIENT - wanted), wanted, json.dumps(lines, indent=1))
        self.caused.update((line["finding"], line["result"]) for line in lines
                           if line["finding"] in wanted)
        return lines

    def as_stranger(self):
        """A prefix for a user without rights, who may not be able to reach the build's folder."""
        self.need_root()
        visible = write(self.path("nokv"))
        subprocess.run(["mount", "--bind", self.nokv, visible], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", visible])
        self.nokv = visible
        os.mkdir(self.path("own"))
        os.chown(self.path("own"), STRANGER, STRANGER)
        return ["setpriv", f"--reuid={STRANGER}", f"--regid={STRANGER}", "--clear-groups"]

    def mount(self, *arguments):
        """Returns the new mount point."""
        self.need_root()
        point = tempfile.mkdtemp(dir=self.folder)
        result = subprocess.run(["mount", *arguments, point], capture_output=True, text=True)
        self.need(result.returncode == 0, f"a mount: {result.stderr}")
        self.addCleanup(subprocess.run, ["umount", "--lazy", point])
        return point

    def start(self, *command, **options):
        process = subprocess.Popen(command, cwd=self.folder, stdin=subprocess.DEVNULL, **{
            "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, **options})
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def certs(self, *arguments, folder="tls", prefix=()):
        subprocess.run([*prefix, self.nokv, "certs", *arguments, "--dir", self.path(folder)],
                       check=True, capture_output=True)

    def new_tls(self, folder="tls"):
        """Creates an authority and a node's certificate. Returns their flags."""
        self.certs("ca", folder=folder)
        self.certs("node", folder=folder)
        return self.tls(folder=folder)

    def tls(self, name="node", folder="tls", ca=None, key=None):
        return ["--tls-ca", self.path(ca or folder, "ca.pem"),
                "--tls-cert", self.path(folder, f"{name}.pem"),
                "--tls-key", key or self.path(folder, f"{name}-key.pem")]
