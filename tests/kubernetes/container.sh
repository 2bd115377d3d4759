#!/usr/bin/env bash
# Does what a container runtime does, inside new namespaces for mounts, processes and the host name. The command
# becomes process 1, without capabilities, on a read-only root with this machine's /usr.
#
# usage: container.sh POD_FOLDER HOST_NAME UID GID [SOURCE:TARGET:ro|rw]... -- COMMAND...
set -euo pipefail

pod=$1 user=$3 group=$4
echo "$2" >/proc/sys/kernel/hostname
shift 4

root=$pod/root
mount -t tmpfs none "$root"
cd "$root"
mkdir -p usr dev proc sys etc old var/lib/nokv
ln -s usr/bin usr/sbin usr/lib usr/lib64 .
cp "$pod/hosts" "$pod/resolv.conf" /etc/ld.so.cache etc
mount --rbind /usr usr
mount -o remount,bind,ro usr
mount --rbind /dev dev
mount --rbind /sys sys
mount -t proc proc proc
while [[ $1 != -- ]]; do
  IFS=: read -r source target mode <<<"$1"
  mkdir -p ".$target"
  mount --bind -o "$mode" "$source" ".$target"
  shift
done
shift
pivot_root . old
umount --lazy /old
mount -o remount,bind,ro /
cd /var/lib/nokv # The WORKDIR of the image.
exec unshare --user --map-user="$user" --map-group="$group" -- "$@"
