#!/usr/bin/env bash
# Checks and builds the three packages, in a copy: generated code, format, lints and types.
#
# usage: clients/build.sh FOLDER
#
# FOLDER gets the wheel and npm's package in dist/, and a GOPATH in go/.
set -euo pipefail

if [[ $# != 1 || $1 == -* ]]; then
  sed -n '2,6s/^# \?//p' "$0" >&2
  exit 2
fi
sources=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
mkdir -p "$1"
cd "$1"
out=$PWD
if [[ -n $(ls -A) && ! -e .nokv-clients ]]; then
  echo "build.sh: $out has other files; name a new folder" >&2
  exit 2
fi
touch .nokv-clients
rm -rf copy dist go/src
mkdir -p copy/{clients,proto} dist go/src
cp "$sources/../proto/txn.proto" copy/proto
outputs=(--exclude={node_modules,dist,build,__pycache__,'*.egg-info'})
tar -C "$sources" -c "${outputs[@]}" . | tar -C copy/clients -x
cd copy/clients

./generate.sh
if ! diff -rq "${outputs[@]}" "$sources" .; then
  echo "build.sh: the generated code is out of date; run clients/generate.sh" >&2
  exit 1
fi
cp "$sources/../LICENSE" python
cp "$sources/../LICENSE" node

echo "==> Python"
flake8 --max-line-length 100 --exclude '*_pb2.py' python
(cd python && mypy --cache-dir "$out/mypy" nokv)
/usr/bin/python3 -m pip wheel --quiet --no-index --no-deps --no-build-isolation -w "$out/dist" ./python

echo "==> Node.js"
(cd node && npm run --silent lint && npm pack --loglevel error --pack-destination "$out/dist")

echo "==> Go"
cp -r go "$out/go/src/nokv"
gofmt -d go | diff /dev/null -
GO111MODULE=off CGO_ENABLED=0 GOPATH=$out/go:/usr/share/gocode GOCACHE=$out/go/cache go vet nokv
