#!/usr/bin/env bash
# Sets up and tests, in one command. Prints ctest's summary last. The exit code is 0 only if all tests pass.
set -euo pipefail

usage() {
  cat <<'TEXT'
usage: tests/run.sh [kind...]

Installs what is missing (with apt), builds what the kinds need and tests it. Without a kind:
asan, tsan, tidy-changed and release.

  release        the kinds from unit to bench-smoke, on the optimised build
  unit           one component at a time, on fakes
  sim            raft groups and whole clusters in simulated time, with faults; every state of small
                 groups
  crash          the engine on a simulated disk that loses power, and real processes that are killed
  integration    real programs, real sockets, real peers; the installed package
  lint           layers, banned words, headers, format, links of the documents; shellcheck, flake8 and mypy for
                 Python, and the syntax of JavaScript and Ruby
  bench-smoke    every benchmark, for a moment: that it runs, not how fast
  asan           unit, sim and crash, under the address and undefined-behaviour sanitizers; without gRPC
  tsan           the unit tests with threads, under the thread sanitizer; without gRPC
  tidy           clang-tidy over everything, with thread-safety analysis
  tidy-changed   the same for the files that the last 30 commits changed, those changed last first. Stops
                 after 3 minutes, and prints how many files are left for the next run. Findings are printed,
                 but do not make the run fail
  long           a hundred kills, long simulations, long load (not part of a plain run)
  upgrade        an embedded database and a running cluster go from the programs of an older commit to
                 these (not part of a plain run; needs the history of the repository)
  package        the Debian packages, and the library built alone, on a new Debian 12 in a chroot (needs root)
  fresh-machine  the README's commands on a new Debian 12 in a chroot (needs root)
  docker         the compose file: built, up, killed, up again; SKIPPED where there is no Docker

Builds live in build/<preset>, logs in build/logs. NOKV_SKIP_INSTALL=1 leaves the packages alone.
TEXT
}

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
cd "$root"
logs=$root/build/logs
jobs=$(nproc)
export CMAKE_BUILD_PARALLEL_LEVEL=$jobs CTEST_OUTPUT_ON_FAILURE=1

release_kinds=(unit sim crash integration lint bench-smoke)
kinds=("$@")
((${#kinds[@]} > 0)) || kinds=(asan tsan tidy-changed release)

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

build() {
  local preset=$1 log=$logs/build-$1.log
  step "configure-$preset" cmake --preset "$preset"
  step "build-$preset" cmake --build --preset "$preset"
  if grep ' warning: ' "$log" >&2; then
    echo "==> build-$preset: FAILED, our code compiles without warnings" >&2
    exit 1
  fi
}

# tidy ARGUMENT...: runs clang-tidy, which needs the commands of a build and its generated sources.
tidy() {
  step configure-tidy cmake --preset tidy
  step generate-tidy cmake --build --preset tidy --target generated_sources
  step tidy tests/lint/tidy.py "$@"
  grep -E ' (error|warning): ' "$logs/tidy.log" | sort -u || true
  tail -n 1 "$logs/tidy.log"
}

# test_preset PRESET CTEST-ARGUMENT...: runs ctest without a log, so that its summary is printed last.
test_preset() {
  local preset=$1
  shift
  echo "==> test-$preset: ctest --preset $preset $*"
  ctest --preset "$preset" -j "$jobs" --no-tests=error "$@"
}

labels=()  # Of the release build; tested last and together.
for kind in "${kinds[@]}"; do
  case "$kind" in
    release) labels+=("${release_kinds[@]}") ;;
    unit | sim | crash | integration | lint | bench-smoke | long) labels+=("$kind") ;;
    asan | tsan | tidy | tidy-changed | upgrade | package | fresh-machine | docker) ;;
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
# Builds one preset at a time, release first, so that compile errors show before any test runs.
if ((${#labels[@]} > 0)); then build release; fi
for kind in "${kinds[@]}"; do
  case "$kind" in
    asan)
      build asan
      test_preset asan -LE 'integration|lint|bench-smoke|long|on-demand'
      ;;
    tsan)
      build tsan
      test_preset tsan -L '^unit$'
      ;;
    tidy) tidy ;;
    tidy-changed) tidy --commits 30 --seconds 180 --report-only ;;
    upgrade)
      build cluster
      tests/upgrade.sh build/cluster/bin
      ;;
    package)
      build cluster
      step packages cpack --preset cluster
      tests/package.sh build/cluster/packages
      ;;
    fresh-machine) tests/fresh_machine.sh ;;
    docker) tests/docker.sh || (($? == 77)) ;;  # 77: it was skipped, and has said so.
  esac
done
if ((${#labels[@]} > 0)); then
  pattern="^($(IFS='|' && echo "${labels[*]}"))\$"
  excluded=(-LE '^long$')
  [[ $pattern != *long* ]] || excluded=()
  test_preset release -L "$pattern" "${excluded[@]}"
fi
