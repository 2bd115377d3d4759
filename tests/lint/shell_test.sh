#!/usr/bin/env bash
# Checks all shell scripts with shellcheck.
set -euo pipefail

cd "$(dirname "${BASH_SOURCE[0]}")/../.."
if ! command -v shellcheck >/dev/null; then
  echo "skipped: there is no shellcheck (deploy/install_deps.sh installs it)"
  exit 77
fi
# Scripts without a suffix, as those of the Debian package, are executable.
find . \( -path ./build -o -path ./.git -o -name node_modules \) -prune -o \
  -type f \( -name "*.sh" -o -name "*.bash" -o -perm -u+x ! -name "*.*" \) -print0 |
  xargs -0 grep --files-without-match --null '^#!.*python' |
  xargs -0 shellcheck --external-sources
