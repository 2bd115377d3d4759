#!/usr/bin/env bash
# Runs the test suite of Redis 7.0 against nokv-redis, and against redis-server for comparison.
set -euo pipefail

usage() {
  cat <<'TEXT'
usage: tests/redis_suite.sh [--cluster] [--bin DIR] [UNIT...]

Prints how many tests of each unit pass, fail and are skipped. UNIT is a file below tests/unit in
the source of Redis, such as type/string. Without one, all units that can test a running server are
run, which takes about 15 minutes, and much longer with a cluster.

  --cluster  test a gateway on a cluster of three stores, instead of an embedded database
  --bin DIR  folder of the programs (default: build/release/bin)

The suite is part of Debian's source package, which apt downloads into build/redis-suite. The output
of each unit is there too. The machine needs tcl, redis-server, and a Debian with Redis 7.0.
TEXT
}

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
folder=$root/build/redis-suite
programs=$root/build/release/bin
options=()
while (($# > 0)); do
  case $1 in
    --cluster) options+=("$1") ;;
    --bin)
      (($# > 1)) || { usage >&2; exit 2; }
      programs=$(realpath "$2")
      shift
      ;;
    -h | --help) usage; exit ;;
    -*) usage >&2; exit 2 ;;
    *) break ;;
  esac
  shift
done

for tool in tclsh redis-server redis-cli; do
  command -v "$tool" >/dev/null || { echo "redis_suite.sh: there is no $tool" >&2; exit 1; }
done

# Downloads the source with the machine's own package mirrors. Changes nothing of the system's apt.
download() {
  local apt=$folder/apt
  mkdir -p "$apt/lists/partial" "$apt/cache/archives/partial"
  # shellcheck disable=SC2016  # apt replaces these names.
  apt-get indextargets --format 'deb-src $(SITE) $(RELEASE) $(COMPONENT)' 'Identifier: Packages' |
    sort -u >"$apt/sources.list"
  local private=(-o Dir::Etc::sourcelist="$apt/sources.list" -o Dir::Etc::sourceparts=/dev/null
    -o Dir::State::lists="$apt/lists" -o Dir::Cache="$apt/cache" -o APT::Sandbox::User=root)
  apt-get "${private[@]}" update
  (cd "$apt" && apt-get "${private[@]}" source --download-only redis)
  mkdir "$folder/new"
  tar -xf "$apt"/redis_7.0.*.orig.tar.gz -C "$folder/new" --strip-components=1
  # Some tests use these programs.
  ln -s "$(command -v redis-cli)" "$(command -v redis-server)" "$(command -v redis-benchmark)" \
    "$folder/new/src"
  mv "$folder/new" "$folder/source"
}

mkdir -p "$folder"
if [[ ! -e $folder/source ]]; then
  rm -rf "$folder/new"
  download >"$folder/download.log" 2>&1 || {
    tail -n 20 "$folder/download.log" >&2
    echo "redis_suite.sh: the source of Redis can't be downloaded" >&2
    exit 1
  }
fi
exec "$root/tests/integration/run" redis_suite "${options[@]}" "$folder" "$programs" "$@"
