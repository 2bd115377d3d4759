#!/usr/bin/env bash
# Generates the code of all three packages from proto/txn.proto. Run it after each change of that file.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")"
[[ -d node/node_modules ]] || (cd node && npm ci --ignore-scripts --no-audit --no-fund)
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
mkdir "$scratch/nokv"
# Without comments, so that a new wording changes no package.
sed 's| *//.*||' ../proto/txn.proto >"$scratch/nokv/txn.proto"

protoc -I "$scratch" nokv/txn.proto --python_out=python --pyi_out=python \
  --go_out=go --go_opt=module=nokv,'Mnokv/txn.proto=nokv/internal/txnpb;txnpb'
protoc -I "$scratch/nokv" txn.proto --plugin=node/node_modules/.bin/protoc-gen-es --es_out=target=ts:node/src
