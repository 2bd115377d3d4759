#!/usr/bin/env bash
# Runs a whole cluster on this machine: the PDs, the stores and the gateway of a topology.
#
# All processes are children of this script, which runs until the last one has ended. The script
# deletes nothing. It runs `nokv init` only if no PD and no store has a directory with data yet.
set -euo pipefail

# shellcheck source-path=SCRIPTDIR source=topology.bash
source "$(dirname "${BASH_SOURCE[0]}")/topology.bash"

usage() {
  cat <<'TEXT'
usage: deploy/run_local_cluster.sh [option...]

Starts a whole cluster on this machine: the members of the placement driver (PD), all stores and the
Redis gateway of a topology file. Ctrl-C or TERM stops the cluster. The next start uses the same data.

If a process is killed, the script starts it again, so you can try `kill -9`. If a process ends by
itself, the script prints the end of its log and does not start it again.

If the topology has a `tls` block, all processes use its certificates.

  --config FILE         topology file (default: deploy/raft_config.example.json)
  --pds N               run 1, 3 or 5 PDs for a topology that names one. The others join it. They use
                        the next ports, and its directory with -2, -3, ... (default: 3 for the default
                        topology, otherwise as many as the topology names)
  --workdir DIR         keep the data in DIR/pd, DIR/pd-N and DIR/store-ID, and the logs in DIR/logs
                        (default: the directories in the topology file, and ./artifacts/cluster/logs)
  --redis-addr HOST:PORT  address of the gateway (default: 127.0.0.1:6380)
  --no-redis            do not start the gateway
  --metrics-port PORT   serve metrics on 127.0.0.1: the gateway on PORT, store ID on PORT + ID, and
                        the PDs from PORT + 10 on (default: 9100; 0 for no metrics); each PD
                        shows the cluster's dashboard there
  --bin DIR             folder of the programs (default: build/cluster/bin, or build/release/bin)
TEXT
}

ready_seconds=120  # How long to wait until the cluster is ready, including recovery.
stop_seconds=30    # How long processes may take to stop. Then they are killed.
free_seconds=5     # How long to wait for addresses that another cluster still uses.

example=$config
workdir='' programs='' pd_count='' redis_addr=127.0.0.1:6380 metrics_port=9100
while (($# > 0)); do
  case $1 in
    --config | --pds | --workdir | --redis-addr | --metrics-port | --bin)
      [[ $# -gt 1 && $2 != --* ]] || refuse "$1 needs a value"
      case $1 in
        --config) config=$2 ;;
        --pds) pd_count=$2 ;;
        --workdir) workdir=$2 ;;
        --redis-addr) redis_addr=$2 ;;
        --metrics-port) metrics_port=$2 ;;
        --bin) programs=$2 ;;
      esac
      shift 2
      ;;
    --no-redis)
      redis_addr=
      shift
      ;;
    -h | --help)
      usage
      exit 0
      ;;
    *) refuse "unknown option '$1'" ;;
  esac
done
[[ $metrics_port =~ ^[0-9]{1,5}$ ]] || refuse "--metrics-port $metrics_port is not a port number"
[[ $pd_count =~ ^[135]?$ ]] || refuse "--pds $pd_count is not 1, 3 or 5"
find_programs "$programs"
read_stores

# read_pds: sets `pds` to the names of the PDs, and for each name `pd_addr`, `pd_dir` and `pd_number`.
# The first is called pd, like a single PD, so that it takes over the directory of one. Sets `pd_list`
# to all addresses, and `named_count` to the number of PDs in the topology file.
read_pds() {
  local addresses dirs name n
  declare -gA pd_addr=() pd_dir=() pd_number=()
  pds=() pd_list=
  IFS=, read -r -a addresses < <("$bin/nokv-config" pd --config "$config")
  mapfile -t dirs < <("$bin/nokv-config" pd --config "$config" --field workdir)
  named_count=${#addresses[@]}
  [[ -n $pd_count || ! $config -ef $example ]] || pd_count=3
  pd_count=${pd_count:-$named_count}
  ((named_count == 1 || named_count == pd_count)) ||
    fail "$config names $named_count PDs, so --pds can't be $pd_count"

  for ((n = 1; n <= pd_count; n++)); do
    name=pd
    ((n == 1)) || name=pd-$n
    if ((n <= named_count)); then
      pd_addr[$name]=${addresses[n - 1]} pd_dir[$name]=${dirs[n - 1]}
    else
      pd_addr[$name]=${addresses[0]%:*}:$((${addresses[0]##*:} + n - 1))
      pd_dir[$name]=${dirs[0]%/}-$n
    fi
    [[ -z $workdir ]] || pd_dir[$name]=$workdir/$name
    [[ -n ${pd_dir[$name]} ]] ||
      fail "$config has no directory for PD: add its work_dir, or use --workdir"
    pds+=("$name")
    pd_number[$name]=$n
    pd_list+=${pd_list:+,}${pd_addr[$name]}
  done
  # Without its other members, a group may have no majority, and the cluster would never be ready.
  [[ $named_count != 1 || ! -d ${pd_dir[pd]%/}-$n ]] ||
    fail "there is ${pd_dir[pd]%/}-$n, so this cluster has more PDs than $pd_count: use --pds"
}

read_pds
if [[ -n $workdir ]]; then
  for id in "${store_ids[@]}"; do store_dir[$id]=$workdir/store-$id; done
fi
logs=${workdir:-./artifacts/cluster}/logs

names=("${pds[@]}")
for id in "${store_ids[@]}"; do
  names+=("store-$id")
  [[ ${store_dir[$id]} != - ]] ||
    fail "$config has no directory for store $id: add store_work_dir_template, or use --workdir"
  ((metrics_port == 0 || id < 10)) ||
    fail "only stores with an ID below 10 have a port for metrics, not store $id: use --metrics-port 0"
done
[[ -z $redis_addr ]] || names+=(gateway)

# --- Processes

declare -A pid_of=()    # Process IDs of the running processes, by name.
declare -A code_of=()   # Exit codes of the processes that the last call of take_ended found.
declare -A log_from=()  # Size of each log when its process was started.
signals=0               # Number of received signals that ask this script to stop.
trap 'signals=$((signals + 1))' INT TERM HUP

exec 3>&2  # Errors are printed here, even where stderr is redirected.

say() { echo "==> $*"; }

# start NAME: starts a process. It gets its own session, so that it doesn't receive Ctrl-C from the
# terminal in addition to TERM from this script: a second signal would end a daemon at once. If this
# script is killed, the kernel sends TERM to the process.
start() {
  local name=$1 command offset dir=
  case $name in
    pd*)
      offset=$((9 + ${pd_number[$name]})) dir=${pd_dir[$name]}
      command=("$bin/nokv" pd --config "$config" --addr "${pd_addr[$name]}")
      if ((named_count > 1)); then
        command+=(--member "${pd_number[$name]}")
      elif ((pd_count > 1)); then
        command+=(--advertise-addr "${pd_addr[$name]}" --join "$pd_list")
      fi
      ;;
    store-*)
      offset=${name#store-} dir=${store_dir[${name#store-}]}
      command=("$bin/nokv" serve --config "$config" --store-id "${name#store-}" --pd-addr "$pd_list")
      ;;
    gateway)
      offset=0
      command=("$bin/nokv-redis" --config "$config" --pd-addr "$pd_list" --addr "$redis_addr")
      ;;
  esac
  if [[ -n $dir ]]; then
    mkdir -p "$(dirname "$dir")"
    command+=(--workdir "$dir")
  fi
  ((metrics_port == 0)) || command+=(--metrics-addr "127.0.0.1:$((metrics_port + offset))")

  touch "$logs/$name.log"
  log_from[$name]=$(stat --format %s "$logs/$name.log")
  setsid setpriv --pdeathsig TERM -- "${command[@]}" >>"$logs/$name.log" 2>&1 3>&- {lock}<&- </dev/null &
  pid_of[$name]=$!
}

# take_ended: finds the processes that have ended. Removes them from pid_of, and stores their exit
# codes in code_of.
take_ended() {
  local name pid
  code_of=()
  for name in "${!pid_of[@]}"; do
    pid=${pid_of[$name]}
    kill -0 "$pid" 2>/dev/null && continue
    code_of[$name]=0
    wait "$pid" 2>/dev/null || code_of[$name]=$?
    unset "pid_of[$name]"
  done
}

# report NAME CODE: prints the exit code of a process and the end of its log.
report() {
  say "$1 ended with code $2; the last lines of $logs/$1.log:" >&3
  tail -n 5 "$logs/$1.log" | sed 's/^/    /' >&3
}

# stop NAME...: sends TERM to these processes and waits until they have ended. Kills them if that
# takes too long, or if this script gets another signal. A process that was killed by TERM is not an
# error, because it may have been started just before, and not handle signals yet.
stop() {
  local name code deadline=$((SECONDS + stop_seconds)) asked=$signals
  for name in "$@"; do
    [[ ! -v pid_of[$name] ]] || kill -TERM "${pid_of[$name]}" 2>/dev/null || true
  done
  for name in "$@"; do
    [[ -v pid_of[$name] ]] || continue
    while kill -0 "${pid_of[$name]}" 2>/dev/null; do
      if ((SECONDS >= deadline || signals > asked)); then
        kill -KILL "${pid_of[$name]}" 2>/dev/null || true
      fi
      sleep 0.05 || true
    done
  done
  take_ended
  for name in "$@"; do
    code=${code_of[$name]:-0}
    ((code == 0 || code == 128 + 15)) || { report "$name" "$code" && exit_code=1; }
  done
}

# Stops the gateway first, then the stores, then PD, so that each can still finish its requests.
stop_all_and_exit() {
  exit_code=$1
  stop gateway
  stop "${store_ids[@]/#/store-}"
  stop "${pds[@]}"
  say "all processes have stopped; data and logs are kept"
  exit "$exit_code"
}

# --- The first start

# This file names PD's directory from the first start until the cluster is created. So a first start
# that has failed or was interrupted can be repeated.
init_state=$logs/init.state

needs_init() { grep -qsxF "due for ${pd_dir[pd]}" "$init_state"; }

has_data() {
  local dir
  for dir in "${pd_dir[@]}" "${store_dir[@]}"; do
    [[ -z $(ls -A "$dir" 2>/dev/null) ]] || return 0
  done
  return 1
}

# Succeeds unless the cluster is still to be created.
create_cluster() {
  needs_init || return 0
  "$bin/nokv" init --if-not-exists --config "$config" --pd-addr "$pd_list" --timeout 1s \
    >"$logs/init.log" 2>&1 || return
  echo created >"$init_state"
  sync "$init_state"
  say "$(<"$logs/init.log")"
}

# Prints what PD waits for, if it has no cluster although this is not the first start.
tell_if_pd_is_empty() {
  [[ -z $has_told ]] || return 0
  has_told=$(new_log pd | sed -n 's/.* not ready yet: \(.* belongs to no cluster .*\)/\1/p' | tail -n 1)
  [[ -z $has_told ]] || say "$has_told" >&3
}

# --- Readiness

# ask HOST:PORT [WORD...]: succeeds if a program listens on this address. If there are words, sends
# them and prints the first line of the reply.
ask() (
  host=${1%:*} port=${1##*:} line=
  host=${host#[}
  exec 4<>"/dev/tcp/${host%]}/$port" || exit 1
  shift
  (($# > 0)) || exit 0
  printf '%s\r\n' "$*" >&4
  read -r -t 5 line <&4 || exit 1
  printf '%s\n' "$line"
) 2>/dev/null

# Fails if a cluster of this topology is already running, or if another program listens on one of
# the addresses. The script locks the topology file until it ends, so that only one cluster of this
# topology can run.
check_addresses() {
  flock --wait "$free_seconds" "$lock" || (($? != 1)) ||
    fail "the cluster of $config is already running: stop it first, or use another topology file (--config)"

  local id n address addresses=("${pd_addr[@]}" "${store_addr[@]}") deadline=$((SECONDS + free_seconds))
  [[ -z $redis_addr ]] || addresses+=("$redis_addr")
  if ((metrics_port != 0)); then
    for n in "${pd_number[@]}"; do addresses+=("127.0.0.1:$((metrics_port + 9 + n))"); done
    [[ -z $redis_addr ]] || addresses+=("127.0.0.1:$metrics_port")
    for id in "${store_ids[@]}"; do addresses+=("127.0.0.1:$((metrics_port + id))"); done
  fi
  for address in "${addresses[@]}"; do
    while ask "$address"; do
      ((SECONDS < deadline && signals == 0)) ||
        fail "another program listens on $address: stop it, or choose other addresses (--help)"
      sleep 0.1 || true
    done
  done
}

# new_log NAME: prints what the process has logged since its last start.
new_log() { tail -c "+$((log_from[$1] + 1))" "$logs/$1.log"; }

# Succeeds if all PDs vote and have caught up, so that one may be killed. A PD that joins is a learner
# at first.
pds_vote() {
  local members
  members=$("$bin/nokv" pd-member list --config "$config" --pd-addr "$pd_list" 2>/dev/null) || return
  (($(grep -cE ' (leader|follower) +up' <<<"$members") >= pd_count))
}

# Succeeds if the cluster is ready: each process has written this to its log, the PDs are a group,
# and the gateway returns a reply from a store, or asks for a password or for TLS. The reply alone is
# not enough, because it may come from another cluster.
serves() {
  local name reply
  for name in "${names[@]}"; do
    new_log "$name" | grep -q ' ready on ' || return
  done
  ((pd_count < 3)) || pds_vote || return
  [[ -n $redis_addr ]] || return 0
  reply=$(ask "$redis_addr" GET ready) || return
  [[ $reply == [$]* || $reply == -NOAUTH* || $reply == -*TLS* ]]
}

# If a process has ended while the cluster starts, stops all others. Starting the process again
# would fail for the same reason.
check_all_run() {
  local name
  take_ended
  ((${#code_of[@]} > 0)) || return 0
  for name in "${names[@]}"; do
    [[ ! -v code_of[$name] ]] || report "$name" "${code_of[$name]}"
  done
  stop_all_and_exit 1
}

wait_until_it_serves() {
  local deadline=$((SECONDS + ready_seconds)) has_told=
  ! needs_init || has_told=yes
  until create_cluster && serves; do
    ((signals == 0)) || stop_all_and_exit 0
    check_all_run
    tell_if_pd_is_empty
    if ((SECONDS >= deadline)); then
      say "the cluster is not ready after $ready_seconds s; see the logs in $logs" >&3
      stop_all_and_exit 1
    fi
    sleep 0.1 || true
  done
}

# --- Main

exec {lock}<"$config"
check_addresses
mkdir -p "$logs"
has_data || echo "due for ${pd_dir[pd]}" >"$init_state"
for name in "${names[@]}"; do start "$name"; done
wait_until_it_serves
for name in "${names[@]}"; do say "$name: process ${pid_of[$name]}, log $logs/$name.log"; done
new_log "${pds[0]}" | sed -n "s/.* \(the cluster's page is at \)/==> \1/p"
say "ready:${redis_addr:+ Redis on $redis_addr,} PD on $pd_list; Ctrl-C stops it"

while ((signals == 0)); do
  sleep 0.2 || true
  take_ended
  killed=()
  for name in "${!code_of[@]}"; do
    code=${code_of[$name]}
    if ((code > 128)); then
      say "$name was killed by SIG$(kill -l "$((code - 128))"); starting it again"
      killed+=("$name")
    else
      report "$name" "$code"
    fi
  done
  ((${#killed[@]} == 0)) || sleep 1 || true
  for name in "${killed[@]}"; do start "$name"; done
  ((${#pid_of[@]} > 0)) || { say "no process is running any more" >&3 && exit 1; }
done 2>/dev/null  # Hides the messages that Bash prints for killed processes.
stop_all_and_exit 0
