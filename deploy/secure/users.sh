#!/usr/bin/env bash
# The service nokv-users of ../docker-compose.secure.yml. It adds the users admin and prometheus, and
# enables authentication. It authenticates with the nodes' certificate. If authentication is enabled already, it changes
# nothing, so a new password of admin stays.
#
# usage: users.sh PD_ADDRESSES PASSWORD_FILE
set -euo pipefail

pds=$1 password_file=$2
wait_seconds=120

manage() { nokv "$@" --pd-addr "$pds"; }

# retry COMMAND...: repeats the command while the cluster starts. Shows only its last error.
# Exit code 2 means wrong input, such as a password file with two lines, so waiting is useless.
retry() {
  local output deadline=$((SECONDS + wait_seconds))
  until output=$("$@" 2>&1); do
    (($? != 2 && SECONDS < deadline)) || { echo "$output" >&2 && return 1; }
    sleep 0.5
  done
  echo "$output"
}

# An interrupted run may have added the users already.
add_admin() { manage user add admin --admin --update --new-password-file "$password_file"; }

# Prometheus authenticates with its certificate. It needs no grant to read metrics.
add_prometheus() {
  manage user add prometheus --no-password || [[ $(manage user list --json) == *'"prometheus"'* ]]
}

status=$(retry manage auth status --json)
if [[ $status == *'"is_checking": true'* ]]; then
  echo "authentication is enabled"
  exit 0
fi
if [[ ! -f $password_file ]] || ! grep --quiet . "$password_file"; then
  echo "the password of admin is missing: write it to deploy/admin-password, or to the file in" \
    "NOKV_ADMIN_PASSWORD_FILE" >&2
  exit 1
fi
retry add_admin
retry add_prometheus
retry manage auth enable
