# A new Debian in a chroot, for scripts that use it as a stranger would. They source this file.
#
# The chroot has mount and process namespaces of its own, so nothing stays mounted or running however the
# script ends. It shares the network: its ports must be free on the loopback.
# shellcheck shell=bash disable=SC2034  # Others read what is set here.

source=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
checkout=/srv/nokv  # In the chroot.
release=bookworm    # A script may name another one before it calls make_machine.

say() { echo "==> $(date +%T) $*"; }

fail() {
  echo "${0##*/}: $*" >&2
  exit 1
}

# enter_namespaces TOOLS PORTS ARGUMENT...: starts the calling script once more, with its arguments, in
# namespaces of its own, where this returns and `machine` is the folder of the chroot. The first script
# ends here with the code of the second, and removes the folder.
enter_namespaces() {
  local tools=$1 ports=$2 tool port
  shift 2
  machine=${NOKV_NEW_MACHINE:-}
  if [[ -n $machine ]]; then
    trap 'exit 130' INT TERM  # The first process of a namespace ignores what it does not handle.
    return
  fi
  for tool in debootstrap unshare $tools; do
    command -v "$tool" >/dev/null || fail "there is no $tool; see deploy/install_deps.sh"
  done
  ((EUID == 0)) || fail "making a chroot needs root"
  for port in $ports; do
    ! (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null || fail "port $port is in use"
  done
  machine=$(mktemp -d "${TMPDIR:-/tmp}/nokv-new-machine.XXXXXX")
  chmod 755 "$machine"
  trap 'rm -rf --one-file-system "$machine"' EXIT
  trap 'exit 130' INT TERM
  NOKV_NEW_MACHINE=$machine \
    unshare --mount-proc --pid --fork --kill-child --propagation private "$0" "$@"
  exit
}

# Where the release is: at the sources from which this host's apt gets Debian 12.
debian_sources() {
  # shellcheck disable=SC2016  # The dollars are apt's.
  apt-get indextargets --format 'deb $(REPO_URI) $(RELEASE) $(COMPONENT)' \
    'Created-By: Packages' 'Origin: Debian' | sed -n "s/bookworm/$release/p" | sort -u
}

# enter_as USER HOME: sets `enter`, the beginning of commands that run in the machine as this user. Each of
# its programs replaces the one before, so the process that is started is the one that is killed.
#
# With NOKV_CCACHE=DIR compilers there use this compiler cache, which everybody must be allowed to write:
# quick, but then the times say nothing about a new machine.
enter_as() {
  enter=(env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME="$2" TERM="${TERM:-dumb}" LANG=C.UTF-8
    http_proxy="${http_proxy:-}" https_proxy="${https_proxy:-}" no_proxy="${no_proxy:-}"
    NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt
    ${NOKV_CCACHE:+CCACHE_DIR=/var/cache/ccache CCACHE_UMASK=000}
    chroot --userspec="$1:$1" "$machine")
}

# inside COMMAND: runs it in the folder of the sources.
inside() { "${enter[@]}" bash -c "cd $checkout && $1"; }

# quietly COMMAND: the same, but prints the end of its output only if it fails.
quietly() {
  say "$1"
  inside "$1" >"$machine/output.log" 2>&1 || { tail -n 60 "$machine/output.log" && fail "failed: $1"; }
}

# compile ARGUMENT...: runs `cmake --build`. Prints all errors and warnings, because the machine is deleted
# after a failure.
compile() {
  local code=0
  say "cmake --build $*"
  inside "cmake --build $* -- -k 0" >"$machine/output.log" 2>&1 || code=$?
  if ((code != 0)) || grep -q ' warning: ' "$machine/output.log"; then
    grep -v '^\[[0-9]*/[0-9]*\] ' "$machine/output.log"
    fail "the build has errors or warnings"
  fi
}

# make_machine PACKAGE...: installs the smallest Debian with these packages, and clones our sources there.
make_machine() {
  local sources mirror packages
  say "debootstrap $release"
  sources=$(debian_sources)
  [[ -n $sources ]] || sources="deb http://deb.debian.org/debian $release main"
  mirror=$(awk -v "release=$release" '$3 == release { print $2; exit }' <<<"$sources")
  packages=$(IFS=, && echo "$*")
  debootstrap --variant=minbase --include="$packages" "$release" "$machine" "$mirror" \
    >"$machine.log" 2>&1 || { tail -n 20 "$machine.log" && exit 1; }
  rm "$machine.log"

  echo "$sources" >"$machine/etc/apt/sources.list"
  apt-config dump | grep -E '^Acquire::(Check|ForceIPv|Retries|http|https)' \
    >"$machine/etc/apt/apt.conf.d/99-as-the-host" || true
  cp /etc/resolv.conf /etc/hosts "$machine/etc/"
  if [[ -e /etc/ssl/certs/ca-certificates.crt ]]; then  # For sources behind https.
    mkdir -p "$machine/etc/ssl/certs"
    cp /etc/ssl/certs/ca-certificates.crt "$machine/etc/ssl/certs/"
  fi
  if [[ -d /usr/local/share/ca-certificates ]]; then  # Installing ca-certificates rewrites the file above.
    cp -rL /usr/local/share/ca-certificates "$machine/usr/local/share/"
  fi
  mount -t proc proc "$machine/proc"
  mount -t sysfs -o ro sysfs "$machine/sys"
  mount --bind /dev "$machine/dev"
  mount -t devpts -o ptmxmode=666 devpts "$machine/dev/pts"  # Some tests open a terminal.
  mount -t tmpfs tmpfs "$machine/dev/shm"
  if [[ -n ${NOKV_CCACHE:-} ]]; then
    mkdir -p "$machine/var/cache/ccache"
    mount --bind "$NOKV_CCACHE" "$machine/var/cache/ccache"
  fi
  git clone --quiet --no-hardlinks "$source" "$machine$checkout"
  enter_as root /root
}
