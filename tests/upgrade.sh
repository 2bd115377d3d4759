#!/usr/bin/env bash
# Upgrades an embedded database and a running cluster from the programs of older commits to those in a folder.
set -euo pipefail

usage="usage: tests/upgrade.sh FOLDER_OF_NEW_PROGRAMS [unittest arguments for the cluster's test]
NOKV_UPGRADE_FROM=COMMIT chooses one of the older commits."
old_commit=a86d210  # The first whose clusters can be upgraded.
later_commit=a9b168c  # It supports cluster version 3. Its gateway reads up to format 3 of Redis data.
last_commit=27f36559  # It supports cluster version 4. Its gateway reads up to format 4.
release_commit=52b7054f  # Release 0.1.0. It supports cluster version 5, and has no `nokv init`.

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

for from in ${NOKV_UPGRADE_FROM:-$old_commit $later_commit $last_commit $release_commit}; do
  old=$root/build/$from/build/cluster/bin
  case "$from" in
    "$old_commit")
      build "$from"
      tests/integration/run engine_upgrade_test "$programs" "$old"
      tests/integration/run cluster_upgrade_test "$programs" "$old" 1 "$@"
      ;;
    "$later_commit")
      build "$from" --target nokv nokv-config nokv-redis
      tests/integration/run cluster_upgrade_test "$programs" "$old" 3 "$@"
      tests/integration/run gateway_upgrade_test "$programs" "$old" BesideFormat3
      ;;
    "$last_commit")
      build "$from" --target nokv nokv-config nokv-redis
      tests/integration/run cluster_upgrade_test "$programs" "$old" 4 "$@"
      tests/integration/run gateway_upgrade_test "$programs" "$old" BesideFormat4 EmbeddedFormat4
      tests/integration/run backup_upgrade_test "$programs" "$old" OldBackups
      tests/integration/run service_upgrade_test "$programs" "$old" "$root/build/$from/proto/txn.proto"
      ;;
    "$release_commit")
      build "$from" --target nokv nokv-config nokv-redis
      tests/integration/run cluster_upgrade_test "$programs" "$old" 5 "$@"
      tests/integration/run backup_upgrade_test "$programs" "$old" OldFollower
      ;;
    *)
      echo "upgrade.sh: NOKV_UPGRADE_FROM must be $old_commit, $later_commit, $last_commit or $release_commit" >&2
      exit 2
      ;;
  esac
done
