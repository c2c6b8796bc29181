# This workflow has not run on a hosted service yet. .ci/run has the checks themselves.
name: CI

on:
  pull_request:
  push:
    branches: [main]
    tags: ["v*"]
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  gate:
    if: github.event_name == 'pull_request' || github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # .ci/run installs Debian's packages, and its tests create network namespaces.
    container: {image: "golang:1.27-bookworm", options: --privileged}
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0} # the checks build and compare earlier releases
      - uses: mamba-org/setup-micromamba@v2
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run

  # Every check at its large size: each night, and before a release.
  full:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || startsWith(github.ref, 'refs/tags/')
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container: {image: "golang:1.27-bookworm", options: --privileged}
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0}
      - uses: mamba-org/setup-micromamba@v2
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run all
        env: {CI_ALL: "1"}
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.10.0 ./...
        if: ${{ !cancelled() }}

  # Fresh seeds find what the pinned ones cannot. The runs that fail are kept, for replay and shrink.
  sweep:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with: {go-version: "1.27", check-latest: true}
      - run: .ci/run sweep 14400
      - uses: actions/upload-artifact@v4
        if: ${{ !success() }} # also after the job's timeout
        with:
          name: failing-runs-${{ github.sha }}
          # A job that has timed out leaves the results of all seeds, which take gigabytes.
          path: |
            failing-runs
            !failing-runs/**/*.jsonl

  # Each release of Go can break the patched standard library, and with it all its users.
  next-go:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with: {go-version: "1.27", check-latest: true}
      - run: |
          newest=$(curl -fsS 'https://go.dev/dl/?mode=json&include=all' | jq -r '.[0].version')
          .ci/try-go "$newest"

  release:
    if: startsWith(github.ref, 'refs/tags/')
    needs: [gate, full]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions: {contents: write, packages: write}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with: {go-version: "1.27", check-latest: true}
      - uses: azure/setup-helm@v4
        with: {version: v4.2.0}
      - run: sudo apt-get update && sudo apt-get install -y buildah skopeo
      - name: Check that the tag is the version
        run: grep -Fx "const Version = \"${GITHUB_REF_NAME#v}\"" core/version.go
      - run: deploy/release.sh "$RUNNER_TEMP/release"
      - run: docker run --rm -v "$PWD/deploy/image:/image" -v "$RUNNER_TEMP/busybox:/out" debian:12 /image/busybox.sh /out amd64 arm64
      - run: sudo env "PATH=$PATH" "BUSYBOX=$RUNNER_TEMP/busybox" deploy/pack.sh "$RUNNER_TEMP/release"
      - name: Publish the images, and then the files
        env: {GH_TOKEN: "${{ github.token }}"}
        run: |
          version=${GITHUB_REF_NAME#v}
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          for tag in "$version" "$version-drop-in"; do
            skopeo copy --all "oci-archive:$RUNNER_TEMP/release/ember-$tag-image.tar" \
              "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$tag"
          done
          gh release create "$GITHUB_REF_NAME" --verify-tag \
            --notes "Before you upgrade, read $GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md" \
            "$RUNNER_TEMP"/release/*
