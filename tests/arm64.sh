#!/usr/bin/env bash
# Builds the engine for arm64 with a cross compiler, and runs its unit tests under qemu-user. The libraries
# for arm64 are installed on a new Debian 12 in a chroot, so this host gets no second architecture.
set -euo pipefail

# shellcheck source-path=SCRIPTDIR source=new_machine.bash
source "$(dirname "${BASH_SOURCE[0]}")/new_machine.bash"
enter_namespaces git "" "$@"
make_machine ca-certificates

quietly 'dpkg --add-architecture arm64 && deploy/install_deps.sh arm64'
quietly 'cmake --preset arm64'
compile --preset arm64 --target engine/all
inside "ctest --test-dir build/arm64/engine -L '^unit\$' -j $(nproc) --output-on-failure --no-tests=error"
"$source/tests/lint/skips.py" "$machine$checkout/build/arm64/engine/Testing/Temporary/LastTest.log"
