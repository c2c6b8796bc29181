#!/usr/bin/env bash
# Adds the image and the Helm chart to a directory that deploy/release.sh has built. It needs
# buildah and helm, but no container engine and no network.
#
#   deploy/pack.sh DIRECTORY
#
# The image is an OCI archive with every Linux platform whose embernode is in the directory.
set -euo pipefail

fail() {
  echo "pack.sh: $*" >&2
  exit 1
}

[[ $# == 1 && $1 != -* ]] || fail "usage: deploy/pack.sh DIRECTORY"
deploy=$(cd "$(dirname "$0")" && pwd)
cd "$1"
sha256sum --quiet --check SHA256SUMS || fail "$1 is not a complete result of deploy/release.sh"
version=$(sed -n 's/^version: //p' "$deploy/helm/ember/Chart.yaml")
nodes=(embernode-"$version"-linux-*)
[[ -e ${nodes[0]} ]] || fail "$1 has no embernode for Linux of the chart's version, $version"

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
buildah=(buildah --root "$scratch/storage" --runroot "$scratch/run" --storage-driver vfs)

# The directory "build" replaces the Dockerfile's stage of that name, so the image has the released
# binary.
build=$scratch/build
mkdir -p "$build/programs" "$build/empty"
ln -s embernode "$build/programs/redis-server"
ln -s embernode "$build/programs/valkey-server"
for node in "${nodes[@]}"; do
  install -m 755 "$node" "$build/programs/embernode"
  "${buildah[@]}" build --quiet --pull=never --platform "linux/${node##*-}" --manifest ember \
    --build-context "build=$build" --file "$deploy/Dockerfile" "$build/empty"
done
"${buildah[@]}" manifest push --quiet --all ember "oci-archive:ember-$version-image.tar"

helm package "$deploy/helm/ember"

rm SHA256SUMS
sums=$(sha256sum -- *)
echo "$sums" | tee SHA256SUMS
