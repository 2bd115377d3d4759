#!/usr/bin/env bash
# Tests the Helm chart: with Helm 3 and 4, with a real control plane, and as processes.
#
# usage: tests/kubernetes/run.sh PROGRAMS
#
# PROGRAMS is the folder with nokv, nokv-redis and steady_writer. If a tool of Kubernetes is not in PATH, all
# come from conda-forge. NOKV_TEST_HELMS names the programs of Helm, separated by colons.
set -euo pipefail

if (($# != 1)) || [[ $1 == -* ]]; then
  sed -n '2,7s/^# \?//p' "${BASH_SOURCE[0]}"
  [[ ${1:-} == -h || ${1:-} == --help ]] && exit 0 || exit 2
fi
programs=$(realpath "$1")
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
peers=$PWD/build/peers

# provide FOLDER PROGRAM PACKAGE...: installs the packages in build/peers/FOLDER, unless it has the program.
provide() {
  local prefix=$peers/$1 program=$2
  shift 2
  [[ ! -x $prefix/bin/$program ]] || return 0
  if ! command -v micromamba >/dev/null; then
    echo "there is no micromamba to install $*; install it, or put these programs into PATH" >&2
    exit 1
  fi
  micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge "$@"
}

for tool in helm kubectl kube-apiserver kube-controller-manager kube-scheduler etcd; do
  if ! command -v "$tool" >/dev/null; then
    provide kubernetes helm kubernetes-helm=4 'kubernetes-server>=1.34' kubernetes-client etcd
    provide helm-3 helm kubernetes-helm=3
    PATH=$peers/kubernetes/bin:$PATH
    : "${NOKV_TEST_HELMS:=helm:$peers/helm-3/bin/helm}"
  fi
done
export NOKV_TEST_HELMS=${NOKV_TEST_HELMS:-helm}
echo "programs of Helm: $NOKV_TEST_HELMS"
for test in values_test control_plane_test process_test; do
  NOKV_TEST_PROGRAMS=$programs /usr/bin/python3 "tests/kubernetes/$test.py" --verbose
done
