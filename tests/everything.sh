#!/usr/bin/env bash
# usage: tests/everything.sh KIND...
#
# Does the work of `tests/run.sh everything`: runs each kind, also after a failure, and ends with a table.
# A second run leaves out the kinds that have passed with the same source. Delete build/everything to repeat them.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/.."
source_sum=$(find . \( -path ./build -o -name .git -o -name __pycache__ \) -prune -o -type f -print0 |
  sort -z | xargs -0 sha256sum | sha256sum)
results=build/everything/${source_sum:0:12}
mkdir -p "$results"

code=0
for kind in "$@"; do
  if grep -qsw passed "$results/$kind.row"; then continue; fi
  log=$results/$kind.log start=$SECONDS result=passed
  echo "==> $kind: running, see $log"
  tests/run.sh "$kind" >"$log" 2>&1 || result=FAILED code=1
  if [[ $result == passed ]] && grep -q ': SKIPPED' "$log"; then result=skipped; fi
  # The tests in a chroot print a count of their own.
  skips=$(awk '/^==> skips: [0-9]+$/ { sum += $3 } END { print sum + 0 }' "$log")
  printf '%-15s %-8s %8d %6d  %s\n' "$kind" "$result" $((SECONDS - start)) "$skips" "$log" |
    tee "$results/$kind.row"
done

printf '\n%-15s %-8s %8s %6s  %s\n' kind result seconds skips log
for kind in "$@"; do cat "$results/$kind.row"; done
exit "$code"
