#!/usr/bin/env bash
# Tests the Debian packages in a folder on a new Debian 12, in a chroot whose first process is systemd:
#
# 1. Installing nokv starts no service. The service nokv-redis keeps its data through kill -9.
# 2. PD, three stores and the gateway run as services.
# 3. The commands of README.Debian turn on TLS and users, and renew the certificate.
# 4. Removing nokv stops its services and keeps the data.
# 5. libnokv-dev is enough to build the C++ example of docs/develop/embedded.md.
# 6. The README's commands build and install the library from the sources, with only the packages that it
#    needs.
set -euo pipefail

# shellcheck source-path=SCRIPTDIR source=new_machine.bash
source "$(dirname "${BASH_SOURCE[0]}")/new_machine.bash"
(($# == 1)) || fail "usage: tests/package.sh FOLDER_OF_PACKAGES"
enter_namespaces "curl git openssl redis-cli" "6380 2379 20170 20171 20172 9109 9101 9102 9103 9110" "$@"
packages=$(realpath "$1")
seconds=60  # For a service to answer.

# --- The machine

make_machine systemd-sysv
mkdir "$machine/srv/packages"
cp "$packages"/{nokv,libnokv-dev}_*.deb "$machine/srv/packages/"

# shellcheck disable=SC2016  # The inner shell knows its argument.
unshare --mount --pid --cgroup --uts --ipc --fork --kill-child --mount-proc="$machine/proc" bash -c '
  mount --rbind "$1" "$1" && mount -t cgroup2 cgroup2 "$1/sys/fs/cgroup" && mount -t tmpfs tmpfs "$1/run" &&
    exec env -i container=chroot PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot "$1" /lib/systemd/systemd' systemd "$machine" \
  >"$machine/systemd.log" 2>&1 </dev/null &
outside=$!

# on COMMAND...: runs the command on the machine.
on() {
  local children
  children=$(<"/proc/$outside/task/$outside/children")
  nsenter --target "${children%% *}" --mount --pid --cgroup --uts --ipc --root --wd -- \
    env LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive "$@"
}

# wait_for WHAT COMMAND...: repeats the command until it succeeds. Fails after `seconds`.
wait_for() {
  local what=$1 until=$((SECONDS + seconds))
  shift
  until "$@" >/dev/null 2>&1; do
    if ((SECONDS >= until)); then
      tail "$machine/systemd.log"
      on journalctl --no-pager --lines 40 || true
      fail "not within $seconds s: $what"
    fi
    sleep 0.2
  done
}

# quietly COMMAND...: shows the output only if the command fails.
quietly() {
  "$@" >"$machine/output.log" 2>&1 || { tail -n 40 "$machine/output.log" && fail "failed: $*"; }
}

expect() {
  local expected=$1 answer
  shift
  answer=$("$@")
  [[ $answer == "$expected" ]] || fail "$* answered '$answer' and not '$expected'"
}

credentials=()
redis() { redis-cli -p 6380 "${credentials[@]}" "$@"; }
serves() { [[ $(redis PING) == PONG ]]; }
is_ready() { [[ $(redis SET ready yes) == OK ]]; }

# build_example: builds and runs the C++ example of docs/develop/embedded.md with the installed library.
build_example() {
  mkdir -p "$machine/srv/example"
  cp "$source"/tests/consumer/{CMakeLists.txt,main.cc} "$machine/srv/example/"
  quietly on cmake -S /srv/example -B /srv/example/build
  quietly on cmake --build /srv/example/build
  expect value=world on env --chdir=/srv/example build/consumer
  rm -r "$machine/srv/example"
}

wait_for "systemd runs" on systemctl is-system-running --wait

# --- nokv

say "apt-get install nokv"
quietly on apt-get -q update
quietly on bash -c 'apt-get -q -y --no-install-recommends install /srv/packages/nokv_*.deb'
for unit in nokv-redis nokv-pd nokv-serve@1; do
  expect inactive on systemctl show --property ActiveState --value "$unit"
done
on nokv --version
for program in nokv nokv-config nokv-redis; do
  quietly on bash -c ". /usr/share/bash-completion/completions/$program && complete -p $program"
done
quietly on nokv-config validate --config /etc/nokv/topology.json

say "systemctl start nokv-redis"
quietly on systemctl enable --now nokv-redis
wait_for "nokv-redis serves" serves
expect OK redis SET greeting hello
on systemctl kill --signal KILL nokv-redis
wait_for "nokv-redis serves after kill -9" serves
expect hello redis GET greeting
quietly on systemctl stop nokv-redis
expect hello on nokv get --workdir /var/lib/nokv/redis --redis greeting

say "a cluster of services"
sed -i 's/^OPTIONS=/#&/; s/^#\(OPTIONS="--config\)/\1/' "$machine/etc/nokv/nokv-redis.env"
quietly on systemctl enable --now nokv-pd nokv-serve@1 nokv-serve@2 nokv-serve@3 nokv-redis
quietly on nokv init --config /etc/nokv/topology.json
wait_for "the cluster serves" is_ready
expect OK redis SET greeting "hello, all"
on systemctl kill --signal KILL nokv-serve@2
expect "hello, all" redis GET greeting
for port in 9109 9101 9102 9103 9110; do
  wait_for "port $port is ready" curl --fail --silent "http://127.0.0.1:$port/readyz"
done

say "systemctl start nokv-backup"
is_followed() { [[ $(on nokv status --config /etc/nokv/topology.json) == *"continuous, to"* ]]; }
echo 'OPTIONS="--backups /var/lib/nokv/backups"' >>"$machine/etc/nokv/nokv-backup.env"
quietly on systemctl start nokv-backup
wait_for "the changes are stored" is_followed
quietly on systemctl stop nokv-backup
quietly on nokv backup follow --config /etc/nokv/topology.json --backups /var/lib/nokv/backups --forget

say "TLS and users"
# as_told START: runs the line of README.Debian that begins with START, with the variables of tls.env.
as_told() {
  local command
  command=$(grep --max-count 1 "^    $1" "$source/deploy/debian/README.md") || return
  on env NOKV_NEW_PASSWORD=secret bash -c "set -a; . /etc/nokv/tls.env; $command"
}
# Succeeds if the gateway shows the certificate that is in the file.
shows_certificate() {
  [[ $(openssl s_client -connect 127.0.0.1:6380 </dev/null | openssl x509) == "$(<"$tls/node.pem")" ]]
}
asks_for_user() { [[ $(redis GET greeting) == NOAUTH* ]]; }
tls=$machine/etc/nokv/tls
[[ $(on dpkg-query --show --showformat "\${Depends}" nokv) == *libssl3* ]] || fail "nokv lacks libssl3"
[[ $(on dpkg-query --show --showformat "\${Depends}" nokv) == *ca-certificates* ]] || fail "nokv lacks CAs"
for start in "nokv certs ca" "nokv certs node" install; do quietly as_told "$start"; done
sed -i 's/^#\(NOKV_TLS_\(CA\|CERT\|KEY\)=\)/\1/' "$machine/etc/nokv/tls.env"
quietly on systemctl restart nokv-pd nokv-serve@1 nokv-serve@2 nokv-serve@3 nokv-redis
credentials=(--tls --cacert "$tls/ca.pem")
wait_for "the cluster serves with TLS" is_ready
quietly as_told "nokv user add"
wait_for "auth is enabled" as_told "nokv auth enable"
wait_for "the gateway asks for a user" asks_for_user
credentials+=(--user admin --pass secret --no-auth-warning)
expect "hello, all" redis GET greeting
for start in "nokv certs node" install; do quietly as_told "$start"; done
wait_for "the gateway shows the renewed certificate" shows_certificate

say "apt-get remove nokv"
quietly on apt-get -q -y remove nokv
! serves 2>/dev/null || fail "nokv-redis serves after its package was removed"
[[ -d $machine/var/lib/nokv/store-1 ]] || fail "the data has gone with the package"

# --- The library

say "apt-get install libnokv-dev"
quietly on bash -c \
  'apt-get -q -y --no-install-recommends install cmake g++ make /srv/packages/libnokv-dev_*.deb'
build_example
quietly on apt-get -q -y autoremove --purge libnokv-dev

say "the library from the sources"
for command in "deploy/install_deps.sh library" "cmake --preset library" \
  "cmake --build --preset library" "cmake --install build/library"; do
  grep -qx "\(sudo \)\?$command" "$source/README.md" || fail "the README does not tell to run '$command'"
  say "$command"
  quietly on env --chdir="$checkout" bash -c "$command"
done
build_example
say "done"
