#!/usr/bin/env bash
# Installs the required packages, and builds and starts a database or a cluster. Needs only a fresh
# Debian 12 or 13.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)

usage() {
  cat <<'TEXT'
usage: deploy/quickstart.sh [option...]
       deploy/quickstart.sh cluster [option...]

Without `cluster`, the script installs missing packages (with apt), builds nokv-redis and nokv in
build/quickstart, and starts nokv-redis: an embedded database for Redis clients on 127.0.0.1:6380.
The data is in ./nokv-data. Ctrl-C stops the database. The next start uses the same data. A dashboard at
http://127.0.0.1:9100/ shows the database. If that port is in use, the log names another one.

  --addr HOST:PORT   listen on another address
  --workdir DIR      keep the data in another directory
  option...          any option of nokv-redis; build/quickstart/bin/nokv-redis --help lists them

With `cluster`, the script builds in build/cluster and runs deploy/run_local_cluster.sh. This starts
the cluster of deploy/raft_config.example.json: three members of the placement driver (PD), three
stores, and the gateway for Redis clients on 127.0.0.1:6380. The data is in ./artifacts/cluster.
A dashboard at http://127.0.0.1:9110/ shows the cluster. Ctrl-C stops all.

  option...          any option of deploy/run_local_cluster.sh; its --help lists them
TEXT
}

# build PRESET TARGET...: builds programs. CMake needs $root as its current folder, but the data
# belongs in the caller's folder. So the function runs in a subshell.
build() (
  cd "$root"
  preset=$1
  shift
  echo "==> Building $*"
  cmake --preset "$preset"
  cmake --build --preset "$preset" --target "$@"
)

case "${1:-}" in
  -h | --help)
    usage
    exit 0
    ;;
  cluster)
    shift
    for argument in "$@"; do
      if [[ $argument == -h || $argument == --help ]]; then
        exec "$root/deploy/run_local_cluster.sh" --help  # It needs no build.
      fi
    done
    # Reports invalid options before the build.
    "$root/deploy/run_local_cluster.sh" "$@" --help >/dev/null
    echo "==> Installing the packages for the build"
    "$root/deploy/install_deps.sh" cluster
    build cluster nokv nokv-config nokv-redis
    echo "==> Starting the cluster"
    exec "$root/deploy/run_local_cluster.sh" --bin "$root/build/cluster/bin" "$@"
    ;;
esac

echo "==> Installing the packages for the build"
"$root/deploy/install_deps.sh" run
build quickstart nokv-redis nokv

# gives OPTION ARGUMENT...: succeeds if the arguments contain the option. Defaults are added only
# for missing options, because nokv-redis refuses an option that is given twice.
gives() {
  local option=$1 argument
  shift
  for argument in "$@"; do
    [[ $argument == "$option" || $argument == "$option="* ]] && return 0
  done
  return 1
}

defaults=()
gives --addr "$@" || defaults+=(--addr 127.0.0.1:6380)
gives --workdir "$@" || defaults+=(--workdir ./nokv-data)
if ! gives --metrics-addr "$@"; then
  page_port=9100
  # The port 0 chooses a free one, so that the dashboard never keeps the database from starting.
  if (: <>"/dev/tcp/127.0.0.1/$page_port") 2>/dev/null; then page_port=0; fi
  defaults+=(--metrics-addr "127.0.0.1:$page_port")
fi

echo "==> Starting nokv-redis" "${defaults[@]}" "$@"
exec "$root/build/quickstart/bin/nokv-redis" "${defaults[@]}" "$@"
