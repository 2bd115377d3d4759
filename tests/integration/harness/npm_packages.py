"""Installs the packages from npm that tests need, in the versions of a package-lock.json."""

import os
import shutil
import subprocess

APPLICATIONS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "gateway", "applications")
FILES = ("package.json", "package-lock.json")
INSTALL_SECONDS = 120


def _read(*path):
    with open(os.path.join(*path), "rb") as file:
        return file.read()


def install(folder, source=APPLICATIONS):
    """Installs the packages that the folder `source` names in `folder`, if they aren't there.
    Returns why that failed, or None."""
    for program in ("node", "npm"):
        if shutil.which(program) is None:
            return f"there is no {program}"
    installed = os.path.join(folder, "installed")  # Has the lock file of a complete installation.
    if os.path.exists(installed) and _read(installed) == _read(source, "package-lock.json"):
        return None
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder)
    for name in FILES:
        shutil.copy(os.path.join(source, name), folder)
    command = ["npm", "ci", "--omit=optional", "--ignore-scripts", "--no-audit", "--no-fund"]
    try:
        subprocess.run(command, cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                       stderr=subprocess.STDOUT, text=True, timeout=INSTALL_SECONDS, check=True)
    except subprocess.TimeoutExpired:
        return f"{' '.join(command)} took longer than {INSTALL_SECONDS} s"
    except subprocess.CalledProcessError as error:
        return f"{' '.join(command)} failed:\n{error.stdout}"
    shutil.copy(os.path.join(folder, "package-lock.json"), installed)
    return None
