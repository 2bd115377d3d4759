#!/usr/bin/env bash
# Upgrades an embedded database and a running cluster from the programs of older commits to those in a folder.
set -euo pipefail

usage="usage: tests/upgrade.sh FOLDER_OF_NEW_PROGRAMS [unittest arguments for the cluster's test]"
old_commit=a86d210  # The first whose clusters can be upgraded.
later_commit=a9b168c  # It supports cluster version 3. Its gateway reads up to format 3 of Redis data.
last_commit=27f36559  # It supports cluster version 4.

(($# > 0)) || { echo "$usage" >&2; exit 2; }
programs=$(realpath "$1")
shift

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"

git() { command git -c safe.directory="$root" "$@"; }  # root may test a repository of another user.

# build COMMIT [ARGUMENT...]: builds the commit in build/COMMIT. The arguments are for `cmake --build`.
build() {
  local commit=$1 folder=$root/build/$1
  shift
  if ! git rev-parse --quiet --verify "$commit^{commit}" >/dev/null; then
    echo "upgrade.sh: this checkout has no commit $commit: get the whole history first" >&2
    exit 1
  fi
  if [[ ! -e $folder/CMakeLists.txt ]]; then
    git worktree prune
    git worktree add --detach "$folder" "$commit"
  fi
  echo "==> the programs of $commit"
  (cd "$folder" && cmake --preset cluster && cmake --build --preset cluster "$@") >"$folder/build.log" 2>&1 || {
    tail -n 40 "$folder/build.log"
    exit 1
  }
}

build "$old_commit"
python3 tests/integration/engine_upgrade_test.py "$programs" "$root/build/$old_commit/build/cluster/bin"
python3 tests/integration/cluster_upgrade_test.py "$programs" "$root/build/$old_commit/build/cluster/bin" 1 "$@"

build "$later_commit" --target nokv nokv-config nokv-redis
python3 tests/integration/cluster_upgrade_test.py "$programs" "$root/build/$later_commit/build/cluster/bin" 3 "$@"
python3 tests/integration/gateway_upgrade_test.py "$programs" "$root/build/$later_commit/build/cluster/bin"

build "$last_commit" --target nokv nokv-config nokv-redis
python3 tests/integration/cluster_upgrade_test.py "$programs" "$root/build/$last_commit/build/cluster/bin" 4 "$@"
