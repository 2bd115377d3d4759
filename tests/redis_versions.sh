#!/usr/bin/env bash
# Moves data between NoKV and newer servers than Debian's: by RESTORE, by RDB files and by --follow.
# Also compares the commands that Redis 7.0 lacks with Redis 8.
#
# usage: tests/redis_versions.sh
#
# Runs the tests of the build in build/release. NOKV_TEST_REDIS_SERVERS names the servers, separated by colons.
# Without it, they are this machine's redis-server, and Redis 8 and Valkey 9 from conda-forge.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/.."
if (($# > 0)); then
  sed -n '2,8s/^# \?//p' tests/redis_versions.sh
  [[ $1 == -h || $1 == --help ]] && exit 0 || exit 2
fi

if [[ -z ${NOKV_TEST_REDIS_SERVERS:-} ]]; then
  NOKV_TEST_REDIS_SERVERS=$(command -v redis-server)
  for package in redis-server=8 valkey-server=9; do
    name=${package%=*}
    prefix=$PWD/build/peers/$name
    if [[ ! -x $prefix/bin/$name ]]; then
      if ! command -v micromamba >/dev/null; then
        echo "there is no micromamba to install $name; install it, or set NOKV_TEST_REDIS_SERVERS" >&2
        exit 1
      fi
      micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge "$package"
    fi
    NOKV_TEST_REDIS_SERVERS+=:$prefix/bin/$name
  done
fi
export NOKV_TEST_REDIS_SERVERS
echo "servers: $NOKV_TEST_REDIS_SERVERS"
ctest --preset release -j "$(nproc)" --no-tests=error -R '^redis_(restore|save|import|follow|hosted|shards)_test$'
tests/integration/run redis_newer_differential build/release/bin
IFS=: read -ra servers <<<"$NOKV_TEST_REDIS_SERVERS"
for server in "${servers[@]}"; do
  tests/integration/run redis_acl_lines_test build/release/bin "$server"
done
