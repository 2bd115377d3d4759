#!/usr/bin/env bash
# Tests the compose file of deploy/ as a user runs it, in its own project and with its own volumes:
#
# 1. Builds the containers, starts them from the top folder without --file, and waits until all are healthy.
# 2. Writes keys through the gateways. New containers, started with --file, must have them.
# 3. Kills the container of a store, and then that of PD's leader. The next commands must succeed.
# 4. Kills the gateway that Sentinel names, and finds the other one through Sentinel, on its published port.
# 5. Ends a store without an error. Docker must start it again.
# 6. Kills all containers, starts them again with the gateways in cluster mode, and reads the keys.
#    CLUSTER NODES must name the published ports.
# 7. Checks that Prometheus reaches every daemon and has the alerts.
# 8. Stops everything. All exit codes must be 0, and only named volumes may remain.
#    A start without the first PD's volume must find the same cluster.
# 9. Adds docker-compose.secure.yml, first to this cluster and then to a new one. Only users with TLS get
#    data, also after a renewal of the certificates and after all containers were killed.
#
# usage: tests/docker.sh [COMMIT]
#
# With a commit, the test first runs the compose file of that commit, with today's programs. Today's
# file must then take over its volumes.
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
for tool in openssl redis-cli; do
  command -v "$tool" >/dev/null || skip "there is no $tool; see deploy/install_deps.sh"
done

cd "$(dirname "${BASH_SOURCE[0]}")/.."
unset NOKV_GATEWAY_OPTIONS NOKV_PD_ADDR COMPOSE_FILE
old_commit=${1:-} old_files=
nokv=${NOKV_PROGRAM:-build/cluster/bin/nokv}
[[ -x $nokv ]] || { echo "docker.sh: there is no $nokv; use tests/run.sh docker" >&2; exit 2; }
pds=127.0.0.1:2379,127.0.0.1:2380,127.0.0.1:2381
port=6380  # Of the gateway that `expect` calls.
healthy_seconds=180
name=nokv-test-$$
credentials=()  # For redis-cli in `expect`.
secrets=$(mktemp --directory)
export NOKV_ADMIN_PASSWORD_FILE=$secrets/password
(umask 077 && echo "first secret" >"$NOKV_ADMIN_PASSWORD_FILE")

# use_files_in FOLDER: sets `project` to the command for the compose file in that folder.
use_files_in() { project=("${compose[@]}" --file "$1/docker-compose.yml" --project-name "$name"); }
use_files_in deploy

use_secure_files() {
  use_files_in deploy
  project+=(--file deploy/docker-compose.secure.yml)
}

say() { echo "==> $(date +%T) $*"; }

fail() {
  echo "docker.sh: $*" >&2
  "${project[@]}" ps >&2
  "${project[@]}" logs --tail=20 >&2
  exit 1
}

containers() { docker ps --all --quiet --filter "label=com.docker.compose.project=$name"; }

container_of() {  # With the name of a service.
  docker ps --all --quiet --filter "label=com.docker.compose.project=$name" \
    --filter "label=com.docker.compose.service=$1"
}

is_healthy() {
  local healthy
  healthy=$(docker ps --quiet --filter "label=com.docker.compose.project=$name" \
    --filter status=running --filter health=healthy | wc -l)
  ((healthy == services))
}

# wait_for WHAT COMMAND...: repeats the command until it succeeds. Fails after healthy_seconds.
wait_for() {
  local what=$1 until=$((SECONDS + healthy_seconds))
  shift
  until "$@"; do
    ((SECONDS < until)) || fail "not within $healthy_seconds s: $what"
    sleep 0.3
  done
}

up() {
  services=$("${project[@]}" config --services | grep -cvxE 'nokv-(certs|init|users)')  # These end.
  timeout "$healthy_seconds" "${project[@]}" up --detach --no-build || fail "up ends with $?"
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
  answer=$(timeout 30 redis-cli -p "$port" "${credentials[@]}" "$@") ||
    fail "redis-cli -p $port $* ends with $?"
  [[ $answer == "$expected" ]] || fail "$* answered '$answer' and not '$expected'"
}

# A cluster without a topology begins with one replica.
has_three_replicas() {
  local regions
  regions=$("$nokv" region list --pd-addr "$pds" | tail -n +2) || return
  [[ -n $regions ]] && ! grep --quiet --invert-match --extended-regexp ' [0-9]+, [0-9]+, [0-9]+$' <<<"$regions"
}

# Succeeds if all three PDs vote and have caught up. Sets `pd_leader` to the service of the leader.
pds_vote() {
  local members
  members=$("$nokv" pd-member list --pd-addr "$pds") || return
  pd_leader=$(sed -n 's/.* \(nokv-pd[23]\?\):2379  *leader .*/\1/p' <<<"$members")
  [[ -n $pd_leader && $(grep -cE ' (leader|follower) +up' <<<"$members") == 3 ]]
}

# named_by PORT: prints the address that the gateway on this port names as Sentinel.
named_by() {
  timeout 30 redis-cli -p "$1" SENTINEL get-master-addr-by-name nokv | paste --serial --delimiters=:
}

# Succeeds if both gateways name the same published port. Sets `named` to it.
gateways_agree() {
  local address
  address=$(named_by 6380) || return
  named=${address#127.0.0.1:}
  [[ $named == 638[01] && $(named_by 6381) == "$address" ]] &&
    [[ $(named_by 26379) == "$address" && $(named_by 26380) == "$address" ]]
}

names_itself() { [[ $(named_by "$1") == "127.0.0.1:$1" ]]; }

# has_slots_on PORTS: succeeds if the gateway on `port` has all slots on exactly these published ports.
has_slots_on() {
  [[ $(timeout 30 redis-cli -p "$port" CLUSTER NODES |
    sed -n 's/^[0-9a-f]* 127\.0\.0\.1:\([0-9]*\)@.* connected [0-9].*/\1/p' | sort | xargs) == "$1" ]]
}

# Afterwards any one container may be killed.
wait_until_all_serve() {
  wait_for "all containers are healthy" is_healthy
  wait_for "three PDs vote" pds_vote
  wait_for "each region has three replicas" has_three_replicas
}

# Faster than compose, and the container's dependencies stay as they are.
kill_service() { docker kill "$(container_of "$1")" >/dev/null || fail "$1 can't be killed"; }

start_service() {
  docker start "$(container_of "$1")" >/dev/null || fail "$1 can't be started"
  wait_until_all_serve
}

write_first_keys() {
  expect OK SET greeting "hello, all"
  expect 1 INCR counter
}

# says TEXT COMMAND...: succeeds if the output of the command, or its error, contains the text.
says() { [[ $(timeout 30 "${@:2}" 2>&1) == *"$1"* ]]; }

# Prints the certificate that the server on this port shows.
certificate_of() { openssl s_client -connect "127.0.0.1:$1" </dev/null 2>/dev/null | openssl x509; }

has_other_certificate() { [[ $(certificate_of "$1") == -----* && $(certificate_of "$1") != "$2" ]]; }

# Starts the secured variant, and lets redis-cli and nokv sign in as admin.
up_secured() {
  up
  "${project[@]}" exec -T nokv-pd cat /etc/nokv/tls/ca.pem >"$secrets/ca.pem"
  credentials=(--tls --cacert "$secrets/ca.pem" --user admin --pass "$1" --no-auth-warning)
  as_admin=(env NOKV_TLS_CA="$secrets/ca.pem" NOKV_USER=admin NOKV_PASSWORD="$1")
}

clean_up() {
  use_secure_files
  "${project[@]}" down --volumes --timeout 5 >/dev/null 2>&1
  rm -r "$secrets"
  [[ -z $old_files ]] || rm -r "$old_files"
}

trap clean_up EXIT
trap 'exit 130' INT TERM

say "${compose[*]} config, with and without --file"
"${project[@]}" config --quiet
diff <("${compose[@]}" config) <("${compose[@]}" --file deploy/docker-compose.yml config)
# Compose 1 doesn't print the project's name, which selects the volumes.
diff <(grep ^COMPOSE_PROJECT_NAME= .env) <(grep ^COMPOSE_PROJECT_NAME= deploy/.env)

say "${compose[*]} build"
"${project[@]}" build

if [[ -n $old_commit ]]; then
  say "the compose file of $old_commit"
  old_files=$(mktemp --directory)
  git -c safe.directory="$PWD" archive "$old_commit" deploy | (umask 022 && tar -x -C "$old_files")
  use_files_in "$old_files/deploy"
  up
  write_first_keys
fi

say "${compose[*]} up"
project=("${compose[@]}" --project-name "$name")
up
[[ -n $old_commit ]] || write_first_keys
wait_until_all_serve

say "the command with --file finds the same data"
"${project[@]}" down
use_files_in deploy
up
wait_until_all_serve
port=6381 expect "hello, all" GET greeting

say "the page, at the address that PD prints"
says "page is at http://127.0.0.1:9111/" "${project[@]}" logs nokv-pd2 || fail "PD names no page"
says "</html>" curl --silent http://127.0.0.1:9111/ || fail "there is no page"
wait_for "the page links to the other members" \
  says '"http://127.0.0.1:9112/"' curl --silent http://127.0.0.1:9111/api/v1/cluster

say "nokv txn on the host, which reaches only the published ports"
printf 'put alice 70\nput zoe 130\n' | "$nokv" txn || fail "$nokv txn ends with $?"
[[ $("$nokv" kv get zoe) == 130 ]] || fail "the transaction has not written zoe"

say "a backup, as in docs/operate/backup.md"
backups=$(mktemp --directory)
"${project[@]}" run -T --rm --no-deps --user "$(id -u):$(id -g)" --volume "$backups:/backups" \
  nokv-redis nokv backup create --pd-addr nokv-pd:2379,nokv-pd2:2379,nokv-pd3:2379 \
  --backups /backups || fail "nokv backup create ends with $?"
"$nokv" backup restore --backups "$backups" 1 --to "$backups/restored" || fail "no restore"
[[ $("$nokv" get --workdir "$backups/restored" zoe) == 130 ]] || fail "the backup lacks zoe"
rm -r "$backups"

say "a store is killed"
kill_service nokv-node2
expect "hello, all" GET greeting
expect 2 INCR counter
start_service nokv-node2

victim=$pd_leader
say "PD's leader is killed: $victim"
kill_service "$victim"
expect 3 INCR counter
[[ $("$nokv" kv add --pd-addr "$pds" zoe 1) == 131 ]] || fail "nokv on the host finds no other PD"
start_service "$victim"

wait_for "both gateways name the same one" gateways_agree
if ((named == 6380)); then victim=nokv-redis port=6381; else victim=nokv-redis2 port=6380; fi
say "the gateway that Sentinel names is killed: $victim"
kill_service "$victim"
wait_for "Sentinel names the other gateway" names_itself "$port"
expect 4 INCR counter
start_service "$victim"
wait_for "both gateways name the same one" gateways_agree

say "a store ends by itself"
store=$(container_of nokv-node3)
docker exec "$store" bash -c 'kill 1' || true  # The container may end before this shell does.
wait_for "Docker starts the store again" was_started_again "$store"
wait_until_all_serve
expect "hello, all" GET greeting

say "all containers are killed"
"${project[@]}" kill
export NOKV_GATEWAY_OPTIONS=--cluster-mode
up
expect "hello, all" GET greeting
expect 5 INCR counter
for port in 6380 6381; do
  wait_for "CLUSTER NODES names both published ports" has_slots_on "6380 6381"
done

say "Prometheus"
wait_for "Prometheus reaches eight daemons" prometheus_has 'query?query=sum(up)' '"8"'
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

say "a start without the volume of the first PD"
"${project[@]}" down
docker volume rm "${name}_pd" >/dev/null
timeout "$healthy_seconds" "${project[@]}" up --detach --no-build || fail "up ends with $?"
wait_for "the old data" says 131 "$nokv" kv get --pd-addr "$pds" zoe
! says "created cluster" "${project[@]}" logs nokv-init || fail "a second cluster was created"
member=$("$nokv" pd-member list --pd-addr "$pds" | awk '$2 == "nokv-pd:2379" { print $1 }')
wait_for "the old member is removed" "$nokv" pd-member remove "$member" --pd-addr "$pds"
wait_until_all_serve

say "TLS and users for this cluster"
unset NOKV_GATEWAY_OPTIONS
use_secure_files
"${project[@]}" build nokv-certs
up_secured "first secret"
expect "hello, all" GET greeting

say "a new cluster with TLS and users"
"${project[@]}" down --volumes --timeout 5
up_secured "first secret"
write_first_keys
printf 'put alice 70\nput zoe 130\n' | "${as_admin[@]}" "$nokv" txn || fail "$nokv txn ends with $?"
for port in 6380 6381; do
  says TLS redis-cli -p "$port" GET greeting || fail "port $port takes plain text"
  says NOAUTH redis-cli -p "$port" --tls --cacert "$secrets/ca.pem" GET greeting ||
    fail "port $port needs no user"
done
says TLS "$nokv" kv get zoe || fail "PD takes plain text"
says "authenticate with" "$nokv" kv get --tls-ca "$secrets/ca.pem" zoe || fail "PD needs no user"
says 401 curl --silent --include --cacert "$secrets/ca.pem" https://127.0.0.1:9101/metrics ||
  fail "metrics need no user"
says 401 curl --silent --include --cacert "$secrets/ca.pem" https://127.0.0.1:9110/ ||
  fail "the page needs no user"
wait_for "Prometheus signs in to eight daemons" prometheus_has 'query?query=sum(nokv_checks_users)' '"8"'
for container in $(containers); do
  [[ $(docker inspect --format '{{range .Mounts}}{{.Name}} {{end}}' "$container") != *_authority* ||
    $(container_of nokv-certs) == "$container" ]] || fail "$container has the authority's key"
done

say "the certificates are renewed, and a lost password is replaced"
old_certificate=$(certificate_of 6380)
"${project[@]}" run -T --rm nokv-certs
for published in 2379 20170 6380 9101; do
  wait_for "port $published has a new certificate" has_other_certificate "$published" "$old_certificate"
done
expect 2 INCR counter
"${project[@]}" exec -T -e NOKV_NEW_PASSWORD="second secret" nokv-pd \
  nokv user passwd admin --pd-addr nokv-pd:2379

say "all secured containers are killed"
"${project[@]}" kill
up_secured "second secret"
expect 3 INCR counter
[[ $("${as_admin[@]}" "$nokv" kv get zoe) == 130 ]] || fail "zoe is lost"
say "done"
