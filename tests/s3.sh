#!/usr/bin/env bash
# Tests backups with a real server of S3 on this machine: SeaweedFS from conda-forge.
#
# usage: tests/s3.sh FOLDER_OF_PROGRAMS
#
# NOKV_TEST_WEED names the program `weed`, if it is installed already.
set -euo pipefail

if [[ ! -d ${1:-} ]]; then
  sed -n '2,6s/^# \?//p' "${BASH_SOURCE[0]}"
  [[ ${1:-} == -h || ${1:-} == --help ]] && exit 0 || exit 2
fi
programs=$(realpath "$1")
cd "$(dirname "${BASH_SOURCE[0]}")/.."

prefix=$PWD/build/peers/seaweedfs
if [[ -z ${NOKV_TEST_WEED:-} && ! -x $prefix/bin/weed ]]; then
  if ! command -v micromamba >/dev/null; then
    echo "there is no micromamba to install SeaweedFS; install it, or set NOKV_TEST_WEED" >&2
    exit 1
  fi
  micromamba create --yes --quiet --prefix "$prefix" --channel conda-forge seaweedfs=4
fi
export NOKV_TEST_WEED=${NOKV_TEST_WEED:-$prefix/bin/weed}
tests/integration/run bucket_backup_test "$programs" AnyServer
tests/integration/run point_in_time_test "$programs"
