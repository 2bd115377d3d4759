#!/usr/bin/env bash
# Checks all Python code with flake8, whose rules are in .flake8, and the types of the code outside tests
# and of the harness's core with mypy.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
for tool in flake8 mypy; do
  if ! command -v "$tool" >/dev/null; then
    echo "skipped: there is no $tool (deploy/install_deps.sh installs it)"
    exit 77
  fi
done
flake8 benchmark deploy docs examples tests tests/integration/run

export MYPYPATH=tests/integration:benchmark/cluster
flags=(--strict --no-warn-return-any --ignore-missing-imports --follow-imports silent --cache-dir /dev/null)
mypy "${flags[@]}" tests/integration/harness/{daemons,cluster_processes}.py

# Each folder has programs of its own, which may share names with those of other folders.
find benchmark deploy docs examples tests/lint -name "*.py" ! -name "*_pb2*" -printf '%h\n' | sort -u |
  while read -r folder; do
    find "$folder" -maxdepth 1 -name "*.py" ! -name "*_pb2*" ! -name "*_test.py" -exec \
      mypy "${flags[@]}" {} +
  done
