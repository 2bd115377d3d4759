#!/usr/bin/env bash
# Creates the data directories of all stores of a topology, with their first regions. Doesn't start
# the stores.
set -euo pipefail

# shellcheck source-path=SCRIPTDIR source=topology.bash
source "$(dirname "${BASH_SOURCE[0]}")/topology.bash"

usage() {
  cat <<'TEXT'
usage: deploy/bootstrap_from_config.sh [option...]

Creates the directory of each store in a topology file, with its first regions, but does not start
the stores. A store also creates its directory when it starts. So you need this script only to look
at the directories, or to move them, before the first start.

The placement driver (PD) must run and have had `nokv init`: the stores get the cluster's ID from it.
Directories that exist are compared with the file and not changed, so you can run the script again.
It fails if a store is running, or if its directory has other regions than the file.

  --config FILE          topology file (default: deploy/raft_config.example.json)
  --scope SCOPE          use its addresses and directories for host (default) or docker
  --path-template PATH   directory of each store, instead of those in the topology file; {id}
                         stands for the ID of the store
  --bin DIR              folder of the programs (default: build/cluster/bin, or build/release/bin)
TEXT
}

template='' programs=''
while (($# > 0)); do
  case $1 in
    --config | --scope | --path-template | --bin)
      (($# > 1)) || refuse "$1 needs a value"
      case $1 in
        --config) config=$2 ;;
        --scope) scope=$2 ;;
        --path-template) template=$2 ;;
        --bin) programs=$2 ;;
      esac
      shift 2
      ;;
    -h | --help)
      usage
      exit 0
      ;;
    *) refuse "unknown option '$1'" ;;
  esac
done
[[ $scope == host || $scope == docker ]] || refuse "--scope $scope is neither host nor docker"
[[ -z $template || $template == *'{id}'* ]] || refuse "--path-template $template has no {id}"
find_programs "$programs"
read_stores

for id in "${store_ids[@]}"; do
  options=()
  [[ -z $template ]] || options=(--workdir "${template//'{id}'/$id}")
  "$root/deploy/serve_from_config.sh" --config "$config" --store-id "$id" --scope "$scope" \
    --bin "$bin" --bootstrap-only "${options[@]}"
done
echo "the directories of ${#store_ids[@]} stores are ready"
