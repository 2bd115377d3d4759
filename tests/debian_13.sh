#!/usr/bin/env bash
# Checks NoKV on a new Debian 13 in a chroot, which has a newer compiler and newer libraries: both quick
# starts answer and keep their data, and all tests compile without a warning.
set -euo pipefail

# shellcheck source-path=SCRIPTDIR source=new_machine.bash
source "$(dirname "${BASH_SOURCE[0]}")/new_machine.bash"
# shellcheck source-path=SCRIPTDIR source=quickstart.bash
source "$source/tests/quickstart.bash"
release=trixie
enter_namespaces "redis-cli git" "6380 2379 2380 2381 20170 20171 20172 9100 9101 9102 9103 9110 9111 9112" "$@"
make_machine ca-certificates

for mode in "" cluster; do
  say "deploy/quickstart.sh $mode"
  for visits in 1 2; do
    start_database "$mode"
    expect "$visits" INCR visits
    kill -TERM "$database"
    wait "$database" || fail "TERM ended the database with $?"
  done
done

quietly 'deploy/install_deps.sh all'
quietly 'cmake --preset release'
compile --preset release
say "done"
