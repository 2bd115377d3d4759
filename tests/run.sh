#!/usr/bin/env bash
# Sets up and tests, in one command. Names the skipped tests last. The exit code is 0 only if all tests pass.
set -euo pipefail

usage() {
  cat <<'TEXT'
usage: tests/run.sh [kind...]
       tests/run.sh soak [--duration 2h] [--seed N]

Installs what is missing (with apt), builds what the kinds need and tests it. Without a kind: release.
.ci/run adds tidy-changed, asan and tsan.

  everything     all but soak, for hours: goes on after a failure, resumes when run again, and ends with a table
  all            tidy, headers, asan-all, tsan-all, release and faults
  release        the kinds from unit to bench-smoke, on the optimised build
  unit           one component at a time, on fakes
  sim            raft groups and whole clusters in simulated time, with faults; every state of small
                 groups
  crash          the engine on a simulated disk that loses power, and real processes that are killed
  integration    real programs, real sockets, real peers; the installed package
  lint           layers, banned words, headers, format, links of the documents; shellcheck, flake8 and mypy for
                 Python, TypeScript and ESLint for the pages, and the syntax of other JavaScript and of Ruby
  bench-smoke    every benchmark, for a moment: that it runs, not how fast
  faults         the libraries built again with injected faults, each of which a test must find
  asan           the engine, Raft, the store, the client, the gateway, authentication and the parsers under the
                 address and undefined-behaviour sanitizers
  asan-all       the same for all of unit, sim and crash
  asan-daemons   the same for clusters of real processes
  tsan           the unit tests with threads and without gRPC, under the thread sanitizer
  tsan-all       the same for all of unit
  tsan-daemons   the same for clusters of real processes
  tidy           clang-tidy, with thread-safety analysis: fails on a finding in a new file or a changed line
  tidy-changed   the same, but only for files that changed since tidy last passed (tidy_passed in this script)
  headers        every header compiles alone
  long           a hundred kills, long simulations, long load
  soak           all workloads under all faults, with the programs of the Debian packages (needs root);
                 `tests/run.sh soak --help` has its flags
  fuzz           libFuzzer on the readers of RDB files, dumps and backups, a minute each
  redis-versions data moves to and from Redis 8 and Valkey 9 (needs micromamba)
  s3             backups in a real server of S3 on this machine: SeaweedFS (needs micromamba)
  upgrade        an embedded database and a running cluster go from the programs of an older commit to
                 these (needs the history of the repository)
  package        the Debian packages, and the library built alone, on a new Debian 12 in a chroot (needs root)
  fresh-machine  the README's commands on a new Debian 12 in a chroot (needs root)
  debian-13      both quick starts work and the tests compile on a new Debian 13 in a chroot (needs root)
  arm64          the engine's unit tests for arm64, under qemu-user in a chroot (needs root)
  docker         the compose file: built, up, killed, up again; SKIPPED where there is no Docker
  kubernetes     the Helm chart: with Helm, with a real control plane, and as processes that restart under load
                 (needs micromamba, or the tools of Kubernetes in PATH)

Builds live in build/<preset>, logs in build/logs. NOKV_SKIP_INSTALL=1 leaves the packages alone.
TEXT
}

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"
logs=$root/build/logs
jobs=$(nproc)
export CMAKE_BUILD_PARALLEL_LEVEL=$jobs CTEST_OUTPUT_ON_FAILURE=1

# A commit at which the kind tidy or tidy-changed passed. Without a cache, tidy-changed needs some seconds for each
# file that changed after it. When that becomes too long, run one of them and put its commit here.
tidy_passed=7e66c083

release_kinds=(unit sim crash integration lint bench-smoke)
all_kinds=(tidy headers asan-all tsan-all release faults)
if [[ $* == everything ]]; then
  exec tests/everything.sh "${all_kinds[@]}" asan-daemons tsan-daemons \
    upgrade redis-versions s3 kubernetes docker package fuzz fresh-machine debian-13 arm64 long
fi
soak_flags=()
if [[ ${1:-} == soak && ${2:-} == -* ]]; then
  [[ $2 != --help && $2 != -h ]] || exec tests/integration/run soak --help
  soak_flags=("${@:2}")
  set -- soak
fi
kinds=()
for kind in "$@"; do
  if [[ $kind == all ]]; then kinds+=("${all_kinds[@]}"); else kinds+=("$kind"); fi
done
(($# > 0)) || kinds=(release)

# step NAME COMMAND...: runs the command, writes its output to a log, and prints how long it took. If the
# command fails, prints the end of the log and exits.
step() {
  local name=$1 log=$logs/$1.log start=$SECONDS
  shift
  mkdir -p "$logs"
  echo "==> $name: $*"
  if ! "$@" >"$log" 2>&1; then
    tail -n 80 "$log"
    echo "==> $name: FAILED after $((SECONDS - start)) s; all of it is in ${log#"$root"/}" >&2
    exit 1
  fi
  echo "    done in $((SECONDS - start)) s"
}

# build PRESET TARGET...: builds the targets, or the preset's usual ones.
build() {
  local preset=$1 log=$logs/build-$1.log
  shift
  step "configure-$preset" cmake --preset "$preset"
  step "build-$preset" cmake --build --preset "$preset" ${1:+--target "$@"}
  if grep ' warning: ' "$log" >&2; then
    echo "==> build-$preset: FAILED, our code compiles without warnings" >&2
    exit 1
  fi
}

# tidy ARGUMENT...: runs clang-tidy, which needs the commands of a build and its generated sources.
tidy() {
  # In an unpacked archive or a shallow clone, nobody knows which code is new. CI must not pass like that.
  if [[ -z ${CI:-} ]] && ! git -c "safe.directory=$root" cat-file -e "$tidy_passed" 2>/dev/null; then
    echo "==> tidy: SKIPPED, it needs the full history of the repository"
    return
  fi
  step configure-tidy cmake --preset tidy
  step generate-tidy cmake --build --preset tidy --target generated_sources
  step tidy tests/lint/tidy.py "$@"
  tail -n 1 "$logs/tidy.log"
}

test_logs=()
name_skips() {
  ((${#test_logs[@]} == 0)) || tests/lint/skips.py ${CI:+--strict} "${test_logs[@]}" || exit 1
}
trap name_skips EXIT

# test_script COMMAND...: runs the tests of $kind that ctest doesn't know.
test_script() {
  mkdir -p "$logs"
  test_logs+=("$logs/test-$kind.log")
  "$@" 2>&1 | tee "$logs/test-$kind.log"
}

# test_preset PRESET CTEST-ARGUMENT...: runs ctest.
test_preset() {
  local preset=$1 code=0
  shift
  echo "==> test-$preset: ctest --preset $preset $*"
  ctest --preset "$preset" -j "$jobs" --no-tests=error "$@" || code=$?
  test_logs+=("$logs/test-$preset-${#test_logs[@]}.log")  # A later kind may use the same preset.
  cp "build/$preset/Testing/Temporary/LastTest.log" "${test_logs[-1]}"
  return "$code"
}

# test_daemons PRESET: fails on a sanitizer's report from any process, even if no test noticed it.
test_daemons() {
  local reports=$logs/reports-$1 code=0
  local log="log_path='$reports/report':log_exe_name=1"
  rm -rf "$reports"
  mkdir "$reports"
  # Beside ASan, GCC's UBSan writes only to stderr. So it aborts, and ASan reports the place.
  ASAN_OPTIONS=$log:handle_abort=1 UBSAN_OPTIONS=$log:abort_on_error=1 TSAN_OPTIONS=$log \
    jobs=1 test_preset "$1" -L daemons || code=$?
  if grep -rv -m 40 "ASan doesn't fully support makecontext" "$reports"; then
    echo "==> test-$1: FAILED, the sanitizer's reports are in ${reports#"$root"/}" >&2
    return 1
  fi
  return "$code"
}

labels=()  # Of the release build; tested last and together.
for kind in "${kinds[@]}"; do
  case "$kind" in
    release) labels+=("${release_kinds[@]}") ;;
    unit | sim | crash | integration | lint | bench-smoke | faults | long) labels+=("$kind") ;;
    asan | asan-all | asan-daemons | tsan | tsan-all | tsan-daemons | tidy | tidy-changed | headers) ;;
    fuzz | redis-versions | s3 | upgrade | package | fresh-machine | debian-13 | arm64 | docker | kubernetes | soak) ;;
    -h | --help)
      usage
      exit 0
      ;;
    *)
      echo "run.sh: unknown kind '$kind'" >&2
      usage >&2
      exit 2
      ;;
  esac
done

if [[ -z ${NOKV_SKIP_INSTALL:-} ]]; then
  step install-packages deploy/install_deps.sh all
fi
# The quick checks come first. Then the release build, so that compile errors show before any test runs.
for kind in "${kinds[@]}"; do
  case "$kind" in
    tidy) tidy ;;
    tidy-changed) tidy --since "$tidy_passed" ;;
  esac
done
if ((${#labels[@]} > 0)); then build release; fi
for kind in "${kinds[@]}"; do
  case "$kind" in
    headers) build release nokv_headers_compile ;;
    faults | long) build release fault_tests ;;
    asan | tsan)
      build "$kind"
      test_preset "$kind" -L sanitized
      ;;
    asan-all)
      NOKV_ALL_CHECKS=1 build asan sanitized_tests on_demand_tests
      test_preset asan -L '^(unit|sim|crash)$'
      ;;
    tsan-all)
      build tsan sanitized_tests on_demand_tests
      test_preset tsan -L '^unit$'
      ;;
    asan-daemons | tsan-daemons)
      build "${kind%-*}" nokv nokv-redis nokv-config nokv-check-transactions
      test_daemons "${kind%-*}"
      ;;
    fuzz) test_script tests/fuzz/run.sh ;;
    redis-versions)
      build release nokv nokv-redis nokv-config
      test_script tests/redis_versions.sh
      ;;
    s3)
      build release nokv nokv-redis nokv-config
      test_script tests/s3.sh build/release/bin
      ;;
    kubernetes)
      build release nokv nokv-redis steady_writer
      test_script tests/kubernetes/run.sh build/release/bin
      ;;
    upgrade)
      build cluster
      test_script tests/upgrade.sh build/cluster/bin
      ;;
    package)
      build cluster
      step packages cpack --preset cluster
      test_script tests/package.sh build/cluster/packages
      ;;
    soak)
      build cluster
      build release nokv-check-history nokv-check-transactions nokv_stalled_disk
      rm -rf build/cluster/packages
      step packages cpack --preset cluster
      step unpack dpkg-deb --extract build/cluster/packages/nokv_*.deb build/cluster/packages/unpacked
      step clients tests/integration/run packages build/clients
      tests/integration/run soak build/cluster/packages/unpacked/usr/bin "${soak_flags[@]}"
      ;;
    fresh-machine) test_script tests/fresh_machine.sh ;;
    debian-13) test_script tests/debian_13.sh ;;
    arm64) test_script tests/arm64.sh ;;
    docker)
      build cluster nokv
      test_script tests/docker.sh || (($? == 77))  # 77: it was skipped, and has said so.
      ;;
  esac
done
if ((${#labels[@]} > 0)); then
  pattern="^($(IFS='|' && echo "${labels[*]}"))\$"
  excluded=(-LE '^long$')
  [[ $pattern != *long* ]] || excluded=()
  jobs=$((jobs + 2))  # Two of the tests mostly wait: see tests/integration/CMakeLists.txt.
  test_preset release -L "$pattern" "${excluded[@]}"
fi
