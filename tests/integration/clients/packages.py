"""Checks and builds the client packages, and installs them in FOLDER for the other tests.

usage: run packages FOLDER
"""

import concurrent.futures
import fnmatch
import json
import os
import select
import shutil
import subprocess
import sys
from pathlib import Path

from harness import cluster_case

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
LANGUAGES = os.environ.get("NOKV_TEST_LANGUAGES", "python asyncio node go").split()
PYTHON = os.environ.get("NOKV_TEST_PYTHON", sys.executable)
IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
ANSWER_SECONDS = 600 if IS_LONG else 150
PIP = [sys.executable, "-m", "pip", "install", "--quiet", "--no-index", "--no-deps", "--no-build-isolation"]
NPM = ["npm", "install", "--loglevel", "error", "--prefer-offline", "--no-audit", "--no-fund", "--prefix", "."]
FOLDER = None  # Set from the command line.


def environment(folder, **more):
    """Lets programs find the packages that are installed in `folder`."""
    return {**os.environ, "PYTHONPATH": f"{folder}/app/python", "NODE_PATH": f"{folder}/app/node_modules",
            "GOPATH": f"{folder}/go:/usr/share/gocode", "GOCACHE": f"{folder}/go/cache", "GO111MODULE": "off",
            "GOPROXY": "off", "CGO_ENABLED": "0", **more}


def run(*command, cwd=None, **variables):
    subprocess.run(command, cwd=cwd, env=environment(FOLDER, **variables), stdin=subprocess.DEVNULL, check=True)


def install(app):
    app.mkdir(exist_ok=True)
    run(*PIP, "--target", app / "python", *FOLDER.glob("dist/*.whl"))
    run(*NPM, *FOLDER.glob("dist/*.tgz"), cwd=app)


class Agent:
    """A process that uses one package. README.md has its calls."""

    def __init__(self, language, wrapper=()):
        command = {"node": ["node", HERE / "agents/agent.js"], "go": [FOLDER / "app/agent"]}.get(
            language, [PYTHON, HERE / "agents/agent.py", language])
        self.language = language
        self.process = subprocess.Popen([*wrapper, *command], env=environment(FOLDER), encoding="utf-8",
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with self.process:
            self.process.kill()

    def send(self, op, **arguments):
        print(json.dumps({"op": op, **arguments}), file=self.process.stdin, flush=True)

    def answer(self, seconds=ANSWER_SECONDS):
        if not select.select([self.process.stdout], [], [], seconds)[0]:
            return "NO_ANSWER"
        return (self.process.stdout.readline() or "ENDED").rstrip("\n")

    def ask(self, op, **arguments):
        self.send(op, **arguments)
        return self.answer()

    def expect(self, pattern, op, **arguments):
        answer = self.ask(op, **arguments)
        assert fnmatch.fnmatchcase(answer, pattern), f"{self.language}: {op} {arguments}: {answer!r} is not {pattern!r}"
        return answer

    def connect(self, address, **options):
        self.expect("ok", "connect", address=address, timeout=60_000, **{"prefix": self.language + "/", **options})
        return self

    def end(self):
        """The program must end by itself after it has closed the database."""
        self.expect("ok", "close")
        self.process.stdin.close()
        assert self.process.wait(ANSWER_SECONDS) == 0


class Case(cluster_case.BaseCase):
    def for_all(self, check, items=LANGUAGES):
        """Runs `check` for all languages or agents at the same time."""
        with concurrent.futures.ThreadPoolExecutor(len(items)) as threads:
            for item, result in [(item, threads.submit(check, item)) for item in items]:
                with self.subTest(getattr(item, "language", item)):
                    result.result()

    def agents(self):
        return [self.enter(Agent(language)) for language in LANGUAGES]


def main(usage):
    global FOLDER
    if len(sys.argv) < 3:
        sys.exit(usage)
    FOLDER = Path(sys.argv.pop(2)).resolve()
    cluster_case.main(usage)


if __name__ == "__main__":
    FOLDER = Path(sys.argv[1]).resolve() if len(sys.argv) == 2 else sys.exit(__doc__)
    run(ROOT / "clients/build.sh", FOLDER, PYTHONPATH="")
    shutil.rmtree(FOLDER / "app", ignore_errors=True)
    install(FOLDER / "app")
    run("go", "build", "-o", FOLDER / "app/agent", HERE / "agents/agent.go")
