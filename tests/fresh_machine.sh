#!/usr/bin/env bash
# Runs the README's commands as a new user would, on a new Debian 12 that debootstrap makes in a chroot:
#
# 1. deploy/quickstart.sh, with the time from its start to the first answer.
# 2. redis-cli, python3-redis, and redis-benchmark beside redis-server (AOF, everysec).
# 3. kill -9 and deploy/quickstart.sh again: the data must be there.
# 4. deploy/quickstart.sh cluster, also timed. The data must be there after a store was killed, after a
#    normal stop, and after kill -9 of everything.
# 5. tests/run.sh, except with FRESH_MACHINE_TESTS=0.
#
# An ordinary user who may use sudo runs steps 1 to 4, root runs the tests.
set -euo pipefail

# shellcheck source-path=SCRIPTDIR source=new_machine.bash
source "$(dirname "${BASH_SOURCE[0]}")/new_machine.bash"
# shellcheck source-path=SCRIPTDIR source=quickstart.bash
source "$source/tests/quickstart.bash"
enter_namespaces "redis-cli git" "6380 6390 2379 2380 2381 20170 20171 20172 9100 9101 9102 9103 9110 9111 9112" "$@"
make_machine sudo

for command in deploy/quickstart.sh tests/run.sh; do
  grep -qx "$command" "$machine$checkout/README.md" ||
    fail "the README does not tell to run '$command'"
done

inside "useradd --create-home --home-dir /srv/stranger stranger && chown --recursive stranger: ."
echo 'stranger ALL=(ALL) NOPASSWD: ALL' >"$machine/etc/sudoers.d/stranger"

# A new machine updates itself while somebody uses it for the first time. Simulate that.
inside 'apt-get -q update && apt-get -q -y install unattended-upgrades' >"$machine/update.log" 2>&1 &
update=$!
enter_as stranger /srv/stranger

# --- Use it.

say "deploy/quickstart.sh"
start_database
say "first answer after $((first_answer_ms / 1000)).$((first_answer_ms % 1000 / 100)) s"
grep -E '^==> |^install_deps.sh: ' "$machine/quickstart.log"
wait "$update" || { tail -n 20 "$machine/update.log" && fail "the other apt process failed"; }

say "redis-cli"
expect OK SET greeting hello
expect hello GET greeting
expect 1 INCR visits
expect 2 INCR visits

quietly 'deploy/install_deps.sh all'

say "python3-redis, and redis-benchmark beside redis-server"
inside 'python3 tests/redis_side_by_side.py 6380 6390'

say "kill -9, and deploy/quickstart.sh again"
kill -9 "$database"
wait "$database" 2>/dev/null || true
if redis-cli -p 6380 PING >/dev/null 2>&1; then
  fail "something answers after kill -9"
fi
start_database
say "answers again after $((first_answer_ms / 1000)).$((first_answer_ms % 1000 / 100)) s"
expect hello GET greeting
expect 2 GET visits
kill -TERM "$database"
wait "$database" || fail "TERM ended the database with $?"

say "the README's look into the directory"
mapfile -t commands < <(grep -o '^build/quickstart/bin/nokv [^#]*' "$source/README.md")
((${#commands[@]} > 3)) || fail "the README has no commands of nokv"
for command in "${commands[@]}"; do
  inside "$command" >"$machine/output.log" 2>&1 ||
    { cat "$machine/output.log" && fail "failed: $command"; }
done

say "deploy/quickstart.sh cluster"
start_database cluster
say "first answer after $((first_answer_ms / 1000)).$((first_answer_ms % 1000 / 100)) s"
expect OK SET greeting "hello, all"
expect 1 INCR counter
until grep -q '^==> ready' "$machine/quickstart.log"; do sleep 0.1; done
kill -9 "$(sed -n 's/^==> store-2: process \([0-9]*\),.*/\1/p' "$machine/quickstart.log")"
expect "hello, all" GET greeting
expect 2 INCR counter
kill -TERM "$database"
wait "$database" || fail "TERM ended the cluster with $?"
start_database cluster
expect "hello, all" GET greeting
expect 3 INCR counter

say "kill -9 of the whole cluster, and deploy/quickstart.sh cluster again"
until grep -q '^==> ready' "$machine/quickstart.log"; do sleep 0.1; done
mapfile -d ' ' -t children <"/proc/$database/task/$database/children"
kill -9 "${children[@]}" "$database" || true  # One of them may have been a sleep.
wait "$database" 2>/dev/null || true
if redis-cli -p 6380 PING >/dev/null 2>&1; then
  fail "something answers after kill -9 of everything"
fi
start_database cluster
say "answers again after $((first_answer_ms / 1000)).$((first_answer_ms % 1000 / 100)) s"
expect "hello, all" GET greeting
expect 3 GET counter
kill -TERM "$database"
wait "$database" || fail "TERM ended the cluster with $?"

if [[ ${FRESH_MACHINE_TESTS:-1} != 0 ]]; then
  say "tests/run.sh"
  enter_as root /root
  inside 'tests/run.sh'
fi
say "done"
