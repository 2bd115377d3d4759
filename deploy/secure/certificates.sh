#!/usr/bin/env bash
# The service nokv-certs of ../docker-compose.secure.yml. It creates the CA once, and new
# certificates for the daemons and for Prometheus each time. Running daemons reload them.
#
# usage: certificates.sh HOST...
set -euo pipefail

authority=/authority

# publish FILE FOLDER OWNER MODE: copies a file of the CA's folder. Readers never see a part.
publish() {
  install --owner "$3" --mode "$4" "$authority/$1" "$2/$1.tmp"
  mv "$2/$1.tmp" "$2/$1"
}

[[ -e $authority/ca.pem ]] || nokv certs ca --dir "$authority"
nokv certs node --dir "$authority" "${@/#/--host=}"
nokv certs client --dir "$authority" prometheus

publish ca.pem /for-nodes root 644
publish node-key.pem /for-nodes nokv 600
publish node.pem /for-nodes root 644

# This image doesn't know the user of Prometheus. Only its container mounts this volume.
for file in ca.pem prometheus-key.pem prometheus.pem; do
  publish "$file" /for-prometheus root 644
done
