#!/usr/bin/env bash
# Compares engines on data four times larger than their memory.
#
# Usage: larger_than_memory.sh BUILD-DIRECTORY DIRECTORY [RUNS] [RECORDS]
# Needs root, for `nokv-ycsb --memory-limit`. Takes about 25 minutes for each run. With 2,500,000
# records the data is ten times larger than the memory, and a run takes twice as long.
set -euo pipefail

program=${1:?build directory}/bin/nokv-ycsb
directory=${2:?directory for the databases, on the disk to test}
runs=${3:-3}
records=${4:-1000000}
mkdir -p "$directory"

for distribution in uniform zipfian; do
  name=$directory/larger-than-memory-$distribution
  arguments=(--durability L1 --engines "nokv,rocksdb,leveldb,lmdb" --workloads "load,C,E,A"
    --distribution "$distribution" --records "$records" --operations 200000 --scans 200000
    --warmup 5000 --seconds 120 --memory 64m --memory-limit 256m --runs "$runs"
    --dir "$directory" --json "$name.json")
  echo "nokv-ycsb ${arguments[*]}" | tee "$name.txt"
  "$program" "${arguments[@]}" | tee -a "$name.txt"
done
