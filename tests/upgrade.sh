#!/usr/bin/env bash
# Upgrades an embedded database and a running cluster from the programs of an older commit to those in a folder.
set -euo pipefail

usage="usage: tests/upgrade.sh FOLDER_OF_NEW_PROGRAMS [unittest arguments for the cluster's test]"
old_commit=a86d210  # The first whose clusters can be upgraded.

(($# > 0)) || { echo "$usage" >&2; exit 2; }
programs=$(realpath "$1")
shift

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"
old=$root/build/$old_commit

git() { command git -c safe.directory="$root" "$@"; }  # root may test a repository of another user.

if ! git rev-parse --quiet --verify "$old_commit^{commit}" >/dev/null; then
  echo "upgrade.sh: this checkout has no commit $old_commit: get the whole history first" >&2
  exit 1
fi
if [[ ! -e $old/CMakeLists.txt ]]; then
  git worktree prune
  git worktree add --detach "$old" "$old_commit"
fi
echo "==> the programs of $old_commit"
(cd "$old" && cmake --preset cluster && cmake --build --preset cluster) >"$old/build.log" 2>&1 || {
  tail -n 40 "$old/build.log"
  exit 1
}
python3 tests/integration/engine_upgrade_test.py "$programs" "$old/build/cluster/bin"
python3 tests/integration/cluster_upgrade_test.py "$programs" "$old/build/cluster/bin" "$@"
