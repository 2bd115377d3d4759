#!/usr/bin/env python3
"""Checks the dashboard's JavaScript with TypeScript and ESLint. Their settings are in ops/dashboard/web/checks.

usage: web_test.py FOLDER

The tools come from npm, and stay in FOLDER for the next run.
"""

import glob
import os
import shutil
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
WEB = os.path.join(ROOT, "ops", "dashboard", "web")
CHECKS = os.path.join(WEB, "checks")
sys.path.insert(0, os.path.join(ROOT, "tests", "integration"))

from harness import npm_packages  # noqa: E402

# The tools must refuse these lines. Otherwise their settings check nothing.
MISTAKES = {"tsc": "export const twice = (value) => 2 * value;\n",
            "eslint": "document.body.innerHTML = location.hash;\n"}


def copy_sources(folder):
    """Both tools look for packages above the files that they check, so the files go to them."""
    copies = os.path.join(folder, "web")
    shutil.rmtree(copies, ignore_errors=True)
    os.makedirs(copies)
    for path in glob.glob(os.path.join(glob.escape(WEB), "*.[jt]s")):
        shutil.copy(path, copies)
    for name in ("tsconfig.json", "chart.d.ts", "eslint.config.js"):
        shutil.copy(os.path.join(CHECKS, name), folder)
    for tool, line in MISTAKES.items():
        with open(os.path.join(copies, f"mistake_for_{tool}.js"), "w", encoding="utf-8") as file:
            file.write(line)


def passes(folder, tool, *arguments):
    """Runs a tool, and prints its findings. It passes if it finds only its own mistake."""
    result = subprocess.run([os.path.join("node_modules", ".bin", tool), *arguments], cwd=folder,
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    named = {word for word in result.stdout.replace("(", " ").split() if word.endswith((".js", ".ts"))}
    files = {os.path.basename(word) for word in named if "/" in word}
    if result.returncode != 0 and files == {f"mistake_for_{tool}.js"}:
        return True
    print(f"{tool} must find a mistake in mistake_for_{tool}.js, and none elsewhere:\n{result.stdout}")
    return False


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    folder = os.path.abspath(sys.argv[1])
    if reason := npm_packages.install(folder, CHECKS):
        if os.environ.get("CI"):
            sys.exit(f"CI must check the pages, but {reason}")
        print("skipped:", reason)
        sys.exit(77)
    copy_sources(folder)
    results = [passes(folder, "tsc", "--pretty", "false"), passes(folder, "eslint", "--no-color", "web")]
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
