#!/usr/bin/env bash
# Builds the fuzzers in build/fuzz and runs them one after the other. See README.md.
#
# Usage: tests/fuzz/run.sh [--build-only] [SECONDS] [TARGET...]
#
# SECONDS is the time for each target; the default is 60. The targets are rdb_file, dump, listpack,
# backup_file, bucket and segment. $CXX names another compiler than clang++.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
build=build/fuzz
all=(rdb_file dump listpack backup_file bucket segment)
seconds=60
runs=true
targets=()
for argument in "$@"; do
  if [[ $argument == --build-only ]]; then
    runs=false
  elif [[ $argument =~ ^[1-9][0-9]*$ ]]; then
    seconds=$argument
  elif [[ " ${all[*]} " == *" $argument "* ]]; then
    targets+=("$argument")
  else
    sed -n '2,7s/^# \?//p' tests/fuzz/run.sh >&2
    exit 2
  fi
done
((${#targets[@]} > 0)) || targets=("${all[@]}")

compiler=${CXX:-clang++}
if ! command -v "$compiler" >/dev/null; then
  echo "there is no $compiler; run deploy/install_deps.sh, or set CXX" >&2
  exit 1
fi
cmake --preset asan -B "$build" -DCMAKE_CXX_COMPILER="$compiler" -DNOKV_CLUSTER=OFF -DNOKV_WERROR=OFF \
  -DNOKV_SANITIZE=fuzzer-no-link,address,undefined >/dev/null
if ! cmake --build "$build" --parallel "$(nproc)" --target "${targets[@]/%/_fuzzer}" >"$build/build.log"; then
  cat "$build/build.log" >&2
  exit 1
fi
$runs || exit 0

tests/fuzz/seeds.py "$build/corpus"
mkdir -p "$build/found"
result=0
for target in "${targets[@]}"; do
  log=$build/$target.log
  if "$build/bin/${target}_fuzzer" "$build/corpus/$target" -max_total_time="$seconds" -max_len=16384 \
    -rss_limit_mb=1024 -malloc_limit_mb=128 -timeout=20 -artifact_prefix="$build/found/$target-" \
    >"$log" 2>&1; then
    echo "$target: $(grep -a DONE "$log")"
  else
    tail -n 60 "$log"
    echo "$target: FAILED; the input is in $build/found, and the log in $log"
    result=1
  fi
done
exit $result
