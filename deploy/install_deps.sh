#!/usr/bin/env bash
# Installs the distribution's packages that NoKV needs. This is the only place that lists them.
set -euo pipefail

# Needed to build the library for programs that embed the database.
library_packages=(
  cmake
  g++
  libabsl-dev
  libfmt-dev
  liblz4-dev
  libxxhash-dev
  ninja-build
  pkg-config
)

# Needed to build and run the embedded database, the gateway and the tools.
run_packages=(
  "${library_packages[@]}"
  ca-certificates
  ccache
  libcli11-dev
  libcurl4-openssl-dev
  libjemalloc-dev
  libjs-chart.js
  liblua5.1-0-dev
  libpugixml-dev
  libspdlog-dev
  libssl-dev
  liburing-dev
  libzstd-dev
  mold
  nlohmann-json3-dev
  prometheus-cpp-dev
)

# Needed to build and run the cluster: PD, the stores and their gRPC services.
cluster_packages=(
  libgrpc++-dev
  libprotobuf-dev
  protobuf-compiler
  protobuf-compiler-grpc
)

# Needed to build the Debian packages.
deb_packages=(
  dpkg-dev
  file
)

# Needed for the tests, the style checks and the benchmarks of other databases.
test_packages=(
  bindfs
  btrfs-progs
  catch2
  chromium
  chromium-driver
  clang
  clang-format
  clang-tidy
  curl
  debootstrap
  e2fsprogs
  e2fsprogs
  flake8
  fonts-liberation
  git
  golang-github-golang-protobuf-1-5-dev
  golang-go
  golang-google-grpc-dev
  golang-google-protobuf-dev
  iproute2
  jq
  libclang-rt-dev
  libcpp-httplib-dev
  libfaketime
  libleveldb-dev
  liblmdb-dev
  librocksdb-dev
  mypy
  nftables
  openssl
  procps
  prometheus
  protoc-gen-go
  python3
  python3-celery
  python3-grpc-tools
  python3-grpcio
  python3-gunicorn
  python3-matplotlib
  python3-pip
  python3-redis
  python3-rq
  python3-selenium
  python3-setuptools
  python3-wheel
  python3-yaml
  redis-server
  redis-tools
  ruby-sidekiq
  shellcheck
)
# Debian's npm conflicts with a Node.js from another source.
command -v npm >/dev/null || test_packages+=(nodejs npm)

# Needed to build the engine for arm64 on another machine, and to run its tests there.
arm64_packages=(
  catch2
  ccache
  cmake
  g++-aarch64-linux-gnu
  libabsl-dev:arm64
  libfmt-dev:arm64
  liblz4-dev:arm64
  libxxhash-dev:arm64
  ninja-build
  pkgconf:arm64
  python3
  qemu-user
)

lock_seconds=600  # How long to wait for other apt processes.

usage() {
  cat <<'TEXT'
usage: deploy/install_deps.sh [library|run|cluster|deb|all|arm64]

Installs the packages that NoKV needs, with apt. Does nothing if all of them are installed, and
starts no services.

  library  packages to build the library for C++ programs
  run      packages to build and run the embedded database and the tools
  cluster  these, and packages to build and run the parts of a cluster
  deb      these, and packages to build the Debian packages
  all      these, and packages for the tests, the style checks and the benchmarks (default)
  arm64    packages to build and test the engine for arm64; first run: dpkg --add-architecture arm64

The script must run as root, or needs sudo.
TEXT
}

case "${1:-all}" in
  library) packages=("${library_packages[@]}") ;;
  run) packages=("${run_packages[@]}") ;;
  cluster) packages=("${run_packages[@]}" "${cluster_packages[@]}") ;;
  deb) packages=("${run_packages[@]}" "${cluster_packages[@]}" "${deb_packages[@]}") ;;
  all)
    packages=("${run_packages[@]}" "${cluster_packages[@]}" "${deb_packages[@]}"
      "${test_packages[@]}")
    ;;
  arm64) packages=("${arm64_packages[@]}") ;;
  -h | --help)
    usage
    exit 0
    ;;
  *)
    echo "install_deps.sh: unknown set of packages '$1'" >&2
    usage >&2
    exit 2
    ;;
esac

if ! command -v apt-get >/dev/null; then
  echo "install_deps.sh: this system has no apt-get; install the equivalents of these packages:" >&2
  printf '  %s\n' "${packages[@]}" >&2
  exit 1
fi

is_installed() {
  [[ "$(dpkg-query -W -f='${db:Status-Status}' "$1" 2>/dev/null)" == installed* ]]
}

missing=()
for package in "${packages[@]}"; do
  is_installed "$package" || missing+=("$package")
done
if ((${#missing[@]} == 0)); then
  echo "install_deps.sh: all ${#packages[@]} packages are installed"
  exit 0
fi

as_root=()
if ((EUID != 0)); then
  if ! command -v sudo >/dev/null; then
    echo "install_deps.sh: run this as root, or install sudo; these packages are missing: ${missing[*]}" >&2
    exit 1
  fi
  as_root=(sudo)
fi

# Prevents Debian from starting a server when its package is installed. This policy file forbids it,
# but also for other processes that install packages. So apt creates the file only while it holds
# dpkg's lock.
policy=/usr/sbin/policy-rc.d
make_policy="[ -e $policy ] ||
  { printf '#!/bin/sh\\nexit 101 # install_deps.sh\\n' >$policy && chmod 755 $policy; }"
remove_policy() {
  ! grep -qs 'install_deps.sh' "$policy" || "${as_root[@]}" rm -f "$policy"
}
trap remove_policy EXIT

# apt_get ARGUMENT...: runs apt-get, and waits while other processes install or update packages. New
# machines do that by themselves. apt-get itself waits only for dpkg's lock, and fails at once if
# the package lists or downloads are locked.
apt_get() {
  local errors code deadline=$((SECONDS + lock_seconds)) is_told=
  while true; do
    code=0
    { errors=$("${as_root[@]}" env LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive apt-get -q \
      -o "DPkg::Lock::Timeout=$lock_seconds" "$@" 2>&1 >&3) || code=$?; } 3>&1
    if ((code == 0 || SECONDS >= deadline)) || [[ $errors != *'Could not get lock'* ]]; then
      [[ -z $errors ]] || printf '%s\n' "$errors" >&2
      return "$code"
    fi
    [[ -n $is_told ]] || echo "install_deps.sh: waiting for another apt process to end"
    is_told=yes
    sleep 1
  done
}

echo "install_deps.sh: installing ${#missing[@]} packages: ${missing[*]}"
# Continues if a package source can't be reached, because the installation may work without it.
apt_get update || echo "install_deps.sh: apt-get update failed; continuing with the old package lists" >&2
apt_get -y --no-install-recommends -o "DPkg::Pre-Invoke::=$make_policy" install "${missing[@]}"
# Debian's service for Prometheus would start at the next boot, and listen on all addresses.
if [[ " ${missing[*]} " == *" prometheus "* ]] && command -v systemctl >/dev/null; then
  "${as_root[@]}" systemctl disable --quiet prometheus || true
fi
