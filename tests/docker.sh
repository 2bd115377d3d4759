#!/usr/bin/env bash
# Tests the compose file of deploy/ as a user runs it, in its own project and with its own volumes:
#
# 1. Builds and starts the containers, and waits until all are healthy.
# 2. Writes a key through the gateway, kills the container of a store, and reads the key.
# 3. Ends a store without an error. Docker must start it again.
# 4. Kills all containers, starts them again, and reads the key.
# 5. Checks that Prometheus reaches every daemon and has the alerts.
# 6. Stops everything. All exit codes must be 0, and only named volumes may remain.
#
# The exit code is 77 if there is no Docker. The published ports must be free.
set -euo pipefail

skip() {
  echo "docker.sh: SKIPPED: $*"
  exit 77
}

command -v docker >/dev/null || skip "there is no docker"
if docker compose version >/dev/null 2>&1; then
  compose=(docker compose)
elif command -v docker-compose >/dev/null; then
  compose=(docker-compose)
else
  skip "this docker has no compose"
fi
docker info >/dev/null 2>&1 || skip "docker has no daemon, or not for this user"
command -v redis-cli >/dev/null || skip "there is no redis-cli; see deploy/install_deps.sh"

cd "$(dirname "${BASH_SOURCE[0]}")/.."
healthy_seconds=180
name=nokv-test-$$
project=("${compose[@]}" --file deploy/docker-compose.yml --project-name "$name")

say() { echo "==> $(date +%T) $*"; }

fail() {
  echo "docker.sh: $*" >&2
  "${project[@]}" ps >&2
  "${project[@]}" logs --tail=20 >&2
  exit 1
}

containers() { docker ps --all --quiet --filter "label=com.docker.compose.project=$name"; }

is_healthy() {
  local container count=0
  for container in $(containers); do
    [[ $(docker inspect --format '{{.State.Health.Status}}' "$container") == healthy ]] || return
    count=$((count + 1))
  done
  ((count == services))
}

# wait_for WHAT COMMAND...: repeats the command until it succeeds. Fails after healthy_seconds.
wait_for() {
  local what=$1 until=$((SECONDS + healthy_seconds))
  shift
  until "$@"; do
    ((SECONDS < until)) || fail "not within $healthy_seconds s: $what"
    sleep 1
  done
}

up() {
  timeout "$healthy_seconds" "${project[@]}" up --detach || fail "up ends with $?"
  wait_for "all containers are healthy" is_healthy
}

was_started_again() { (($(docker inspect --format '{{.RestartCount}}' "$1") > 0)); }

# prometheus_has PATH TEXT: succeeds if the answer of Prometheus's API contains the text.
prometheus_has() {
  [[ $(curl --silent --show-error "http://127.0.0.1:9090/api/v1/$1") == *"$2"* ]]
}

expect() {
  local expected=$1 answer
  shift
  answer=$(redis-cli -p 6380 "$@")
  [[ $answer == "$expected" ]] || fail "$* answered '$answer' and not '$expected'"
}

trap '"${project[@]}" down --volumes --timeout 5 >/dev/null 2>&1' EXIT
trap 'exit 130' INT TERM

say "${compose[*]} build"
"${project[@]}" config --quiet
services=$("${project[@]}" config --services | wc -l)
"${project[@]}" build

say "${compose[*]} up"
up
expect OK SET greeting "hello, all"
expect 1 INCR counter

say "nokv txn on the host, which reaches only the published ports"
nokv=${NOKV_PROGRAM:-build/cluster/bin/nokv}
printf 'put alice 70\nput zoe 130\n' | "$nokv" txn || fail "$nokv txn ends with $?"
[[ $("$nokv" kv get zoe) == 130 ]] || fail "the transaction has not written zoe"

# A cluster without a topology begins with one replica.
has_three_replicas() {
  local regions
  regions=$("$nokv" region list | tail -n +2) || return
  [[ -n $regions ]] && ! grep --quiet --invert-match --extended-regexp ' [0-9]+, [0-9]+, [0-9]+$' <<<"$regions"
}
wait_for "each region has three replicas" has_three_replicas

say "a store is killed"
"${project[@]}" kill nokv-node2
expect "hello, all" GET greeting
expect 2 INCR counter
up

say "a store ends by itself"
store=$(docker ps --quiet --filter "label=com.docker.compose.project=$name" \
  --filter label=com.docker.compose.service=nokv-node3)
docker exec "$store" bash -c 'kill 1'
wait_for "Docker starts the store again" was_started_again "$store"
wait_for "all containers are healthy" is_healthy
expect "hello, all" GET greeting

say "all containers are killed"
"${project[@]}" kill
up
expect "hello, all" GET greeting
expect 2 GET counter

say "Prometheus"
wait_for "Prometheus reaches five daemons" prometheus_has 'query?query=sum(up)' '"5"'
wait_for "Prometheus has alerts" prometheus_has rules '"type":"alerting"'

say "${compose[*]} stop"
"${project[@]}" stop
for container in $(containers); do
  code=$(docker inspect --format '{{.State.ExitCode}}' "$container")
  [[ $code == 0 ]] || fail "container $container ended with $code"
  for volume in $(docker inspect \
    --format '{{range .Mounts}}{{if .Name}}{{.Name}} {{end}}{{end}}' "$container"); do
    [[ $volume == "$name"_* ]] || fail "container $container has an unnamed volume: $volume"
  done
done
say "done"
