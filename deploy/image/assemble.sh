#!/usr/bin/env bash
# Creates the files of the image, except /data, in a new directory. It runs none of them, so they may
# be for another platform. BUSYBOX is a directory that busybox.sh has unpacked.
#
#   deploy/image/assemble.sh DIRECTORY EMBERNODE BUSYBOX
set -euo pipefail

[[ $# == 3 && $1 != -* ]] || { echo "usage: deploy/image/assemble.sh DIRECTORY EMBERNODE BUSYBOX" >&2 && exit 2; }
root=$1 node=$2 busybox=$3
umask 022
mkdir "$root"
mkdir -p "$root"/{etc,run,usr/bin,usr/local/bin,usr/share/doc/busybox,var}
mkdir -m 1777 "$root/tmp"
ln -s usr/bin "$root/bin"
ln -s ../run "$root/var/run"

# Commands for Redis's image may name its directory, /usr/local/bin.
install "$node" "$root/usr/bin/embernode"
install "$(dirname "$0")/docker-entrypoint.sh" "$root/usr/local/bin/"
for name in {redis,valkey}-{server,cli,sentinel}; do
  ln -s embernode "$root/usr/bin/$name"
  ln -s ../../bin/embernode "$root/usr/local/bin/$name"
done

# The file "control" names the version of the source, which BusyBox's license concerns.
install "$(find "$busybox" -type f -path '*/bin/busybox')" "$root/usr/bin/busybox"
install -m 644 "$busybox/usr/share/doc/busybox-static/copyright" "$busybox/DEBIAN/control" "$root/usr/share/doc/busybox/"
# None may have the name of a subcommand, such as init, because the entry point would run it instead.
for name in '[' ash awk basename cat chmod chown cp cut date df dirname du echo env false find grep gzip head hostname id kill \
  ln ls mkdir mv nc printf ps rm sed seq sh sha256sum sleep sort stat tail tar tee test timeout touch tr true wc wget xargs yes; do
  ln -s busybox "$root/usr/bin/$name"
done

for user in root:0 redis:999 valkey:999 ember:65532; do
  echo "${user%:*}:x:${user#*:}:${user#*:}::/tmp:/bin/sh" >>"$root/etc/passwd"
  echo "${user%:*}:x:${user#*:}:" >>"$root/etc/group"
done
