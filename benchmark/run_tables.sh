#!/bin/bash
# Runs the first three commands of benchmark/README.md. Writes a text file and a JSON file for each
# to DIRECTORY, where the databases are created, too.
#
# Usage: run_tables.sh [--custom] [--tables NAME,...] BUILD-DIRECTORY DIRECTORY [RUNS]
#   --custom  runs nokv-ycsb-custom, which has the RocksDB of the CMake option NOKV_BENCH_ROCKSDB
#   --tables  runs only some of l1, l1-two-threads and l2
# Takes about half an hour with five runs. Nothing else should run on the machine meanwhile.
set -euo pipefail

program=nokv-ycsb
tables=l1,l1-two-threads,l2
while [[ ${1:-} == --* ]]; do
  case $1 in
    --custom) program=nokv-ycsb-custom ;;
    --tables) tables=${2:?names of tables} && shift ;;
    *) echo "run_tables.sh: there is no option $1" >&2 && exit 2 ;;
  esac
  shift
done
if [[ ! ,$tables =~ ^(,(l1|l1-two-threads|l2))+$ ]]; then
  echo "run_tables.sh: --tables takes l1, l1-two-threads and l2, not $tables" >&2
  exit 2
fi
path=${1:?build directory}/bin/$program
directory=${2:?directory for the databases, on the disk to test}
runs=${3:-5}
rocksdb=$(ldd "$path" | awk '/librocksdb/ { print $3 }')
mkdir -p "$directory"

table() {
  local name=$1
  shift
  [[ ,$tables, == *,$name,* ]] || return 0
  echo "$program $*, with $(basename "$(realpath "$rocksdb")")" | tee "$directory/$name.txt"
  "$path" "$@" --dir "$directory" --json "$directory/$name.json" | tee -a "$directory/$name.txt"
}

engines=nokv,rocksdb,leveldb,lmdb
table l1 --engines $engines,null --durability L1 --workloads load,A,B,C,M,D,E,F --runs "$runs"
table l1-two-threads --engines $engines --durability L1 --threads 2 --runs "$runs"
table l2 --engines $engines --durability L2 --workloads load,A,F --records 60000 \
  --operations 60000 --warmup 2000 --runs "$runs"
