"""Runs the guide in four languages, and the README's example, with packages that are installed outside the checkout.

usage: run packages_guide_test FOLDER_OF_PROGRAMS FOLDER_OF_PACKAGES GUIDE_IN_CPP [unittest arguments]

With NOKV_TEST_SCALE=long, they are also installed from the last commit. NOKV_TEST_GOCODE names other sources of Go's
gRPC than /usr/share/gocode.
"""

import os
import re
import subprocess
import sys
import unittest
from pathlib import Path

from clients import packages
from clients.packages import NPM, PIP, PYTHON, ROOT, run
from harness import cluster_case, cluster_processes as processes, redis_server

GUIDE_IN_CPP = None  # Set from the command line.
TYPED = """import { connect } from "nokv";
export const value: Buffer | null = await (await connect("")).run((tx) => tx.get(["a", 1]));
// @ts-expect-error: a number is no key.
await (await connect("")).get(1);
"""


def blocks(language, page="docs/develop/guide.md"):
    return "\n".join(re.findall(f"^```{language}\n(.*?)^```", (ROOT / page).read_text(encoding="utf-8"), re.M | re.S))


def vendor(app, module):
    """Replaces `go mod tidy`, which needs a module proxy, with links to Debian's sources."""
    sources = Path(os.environ.get("NOKV_TEST_GOCODE", "/usr/share/gocode"), "src")
    versions = dict(re.findall(r"\t(\S+) (v\S+)", (module / "go.mod").read_text()))
    (app / "vendor").mkdir()
    for name, target in {"nokv": module, **{path.name: path for path in sources.iterdir()}}.items():
        (app / "vendor" / name).symlink_to(target)
    lines = [f"# nokv v0.1.0 => {module}", "## explicit; go 1.19", "nokv", "nokv/internal/txnpb"]
    for folder in [*sources.glob("google.golang.org/*"), *sources.glob("golang.org/x/*"), *sources.glob("github.com/golang/*")]:
        name = str(folder.relative_to(sources))
        run("go", "mod", "edit", "-require", f"{name}@{versions.setdefault(name, 'v0.0.0')}", cwd=app, GO111MODULE="on")
        level = re.search(r"^go \S+", "".join(path.read_text() for path in folder.glob("go.mod")) + "\ngo 1.19", re.M)[0]
        lines += [f"# {name} {versions[name]}", f"## explicit; {level}",
                  *{str(path.parent.relative_to(sources)) for path in folder.rglob("*.go")}]
    (app / "vendor/modules.txt").write_text("\n".join([*lines, f"# nokv => {module}", ""]))


class Guide(packages.Case):
    def setUp(self):
        self.folder = Path(self.enter(redis_server.scratch()))
        self.cluster = self.enter(processes.Cluster(cluster_case.PROGRAMS, str(self.folder), stores=1)).start()
        self.store, self.app = self.cluster.addresses[1], self.folder / "app"
        self.where = {"cwd": self.app, "env": packages.environment(self.folder), "text": True}
        self.app.mkdir()
        for language, suffix in (("python", "py"), ("js", "mjs"), ("go", "go")):
            (self.app / f"guide.{suffix}").write_text(blocks(language))

    def check(self, *command):
        other = self.enter(packages.Agent("go")).connect(self.store, prefix="")
        other.expect("ok", "clear", start="\0")
        program = self.enter(subprocess.Popen(command, stdout=subprocess.PIPE, **self.where))
        self.addCleanup(program.kill)
        self.assertEqual("".join(program.stdout.readline() for _ in range(3)), blocks("text"))
        other.expect("ok", "put", key="config/mode", value="go on")
        self.assertRaises(subprocess.TimeoutExpired, program.wait, 0.3)
        other.expect("ok", "put", key="config/mode", value="stop")
        self.assertEqual(program.wait(packages.ANSWER_SECONDS), 0)

    def check_packages(self):
        for command in ([PYTHON, "guide.py"], ["node", "guide.mjs"], ["./guide"]):
            with self.subTest(command[-1]):
                self.check(*command, self.store)

    def test_cpp(self):
        self.check(GUIDE_IN_CPP, self.cluster.pd_address)

    def test_built_packages(self):
        packages.install(self.app)
        run("go", "build", "guide.go", cwd=self.app)
        self.check_packages()
        example = blocks("python", "README.md").replace("127.0.0.1:20170", self.store)
        self.assertEqual(subprocess.check_output([PYTHON, "-c", example], **self.where), "[b'70', b'130']\n")
        (self.app / "typed.mts").write_text(TYPED)
        run(packages.FOLDER / "copy/clients/node/node_modules/.bin/tsc", "--strict", "--noEmit", "--module", "node16",
            "typed.mts", cwd=self.app)

    @unittest.skipUnless(packages.IS_LONG, "only at length")
    def test_from_git(self):
        clone = self.folder / "clone"
        run("git", "clone", "--quiet", "--single-branch", ROOT.as_uri(), clone)
        run(*PIP, "--target", self.app / "python", f"git+{clone.as_uri()}#subdirectory=clients/python")
        run("npm", "ci", "--no-audit", "--prefix", clone / "clients/node", cwd=self.app)
        run(*NPM, "--install-links", clone / "clients/node", cwd=self.app)
        run("go", "mod", "init", "example", cwd=self.app, GO111MODULE="on")
        run("go", "mod", "edit", "-require", "nokv@v0.1.0", "-replace", f"nokv={clone}/clients/go", cwd=self.app, GO111MODULE="on")
        vendor(self.app, clone / "clients/go")
        run("go", "build", "guide.go", cwd=self.app, GO111MODULE="on")
        self.check_packages()


if __name__ == "__main__":
    GUIDE_IN_CPP = os.path.abspath(sys.argv.pop(3)) if len(sys.argv) > 3 else sys.exit(__doc__)
    packages.main(__doc__)
