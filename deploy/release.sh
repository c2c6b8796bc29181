#!/usr/bin/env bash
# Builds the release binaries of the commit that is checked out, and their checksums.
#
#   deploy/release.sh DIRECTORY [OS/ARCH]...
#
# DIRECTORY must be new or empty. Without platforms, the script builds for all supported ones.
# EMBER_PROGRAM=embernode or EMBER_PROGRAM=embersim builds only that program.
set -euo pipefail

supported=(linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64)

fail() {
  echo "release.sh: $*" >&2
  exit 1
}

[[ $# -ge 1 && $1 != -* ]] || fail "usage: deploy/release.sh DIRECTORY [OS/ARCH]..."
out=$1
shift
[[ $# -gt 0 ]] || set -- "${supported[@]}"
for platform; do
  [[ " ${supported[*]} " == *" $platform "* ]] || fail "$platform is not one of: ${supported[*]}"
done
only=${EMBER_PROGRAM:-both}
[[ $only =~ ^(both|embernode|embersim)$ ]] || fail "EMBER_PROGRAM is $only, but must be embernode or embersim"

root=$(git -C "$(dirname "$0")" rev-parse --show-toplevel)
commit=$(git -C "$root" rev-parse HEAD)
git -C "$root" diff --quiet HEAD || fail "the checkout has uncommitted changes, which the binaries would lack"
mkdir -p "$out"
[[ -z $(ls -A "$out") ]] || fail "$out is not empty"
out=$(cd "$out" && pwd)

# Build in a fresh clone, so that no untracked file gets into a binary or marks it as modified.
source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT
git clone --quiet --shared --no-checkout "$root" "$source"
cd "$source"
git checkout --quiet --detach "$commit"
version=$(sed -n 's/^const Version = "\(.*\)"$/\1/p' core/version.go)
[[ -n $version ]] || fail "core/version.go has no version"

# The caller's Go settings must not change the binaries. An empty GOFLAGS would not override a value
# from "go env -w".
export GOFLAGS=-mod=readonly GOWORK=off CGO_ENABLED=0 GOAMD64=v1 GOARM64=v8.0

# build PROGRAM PLATFORM PROFILE
build() {
  [[ $only == both || $only == "$1" ]] || return 0
  local system=${2%/*} architecture=${2#*/}
  local name=$1-$version-$system-$architecture
  [[ $system != windows ]] || name+=.exe
  echo "building $name" >&2
  GOOS=$system GOARCH=$architecture go build -trimpath -buildvcs=true -pgo="$3" -o "$out/$name" "./cmd/$1"
}

for platform; do
  [[ $platform == windows/* ]] || build embernode "$platform" cmd/embernode/default.pgo # a node needs Unix
  build embersim "$platform" off
done

# SHA256SUMS comes last, so a directory without it is incomplete.
cd "$out"
if command -v sha256sum >/dev/null; then sums=$(sha256sum -- *); else sums=$(shasum -a 256 -- *); fi
echo "$sums" | tee SHA256SUMS
