# Starts and asks the quick start's database on a new machine. Scripts source this file after
# new_machine.bash.
# shellcheck shell=bash disable=SC2034,SC2154  # Others read what is set here, and set what is read.

database=  # Process of the quick start, and of what it becomes.
start_database() {  # With the quick start's arguments.
  "${enter[@]}" bash -c "cd $checkout && exec deploy/quickstart.sh $*" \
    >"$machine/quickstart.log" 2>&1 &
  database=$!
  local start_ms answer
  start_ms=$(date +%s%3N)
  while true; do
    answer=$(redis-cli -p 6380 SET started yes 2>/dev/null || true)
    [[ $answer != OK ]] || break
    if ! kill -0 "$database" 2>/dev/null; then
      tail -n 60 "$machine/quickstart.log"
      fail "quickstart.sh ended without an answer"
    fi
    sleep 0.1
  done
  first_answer_ms=$(($(date +%s%3N) - start_ms))
}

expect() {
  local expected=$1 answer
  shift
  answer=$(redis-cli -p 6380 "$@")
  [[ $answer == "$expected" ]] ||
    fail "$* answered '$answer' and not '$expected'"
}
