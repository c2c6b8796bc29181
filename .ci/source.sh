# The sections that check the source without running it. .ci/run sources this file.

# all_modules prints the directory of each module. A quick run leaves out the examples, whose
# dependencies take minutes to fetch and compile.
all_modules() {
  [[ -z $quick ]] || { echo . ./integration && return; }
  find . -name go.mod -not -path '*/testdata/*' -not -path '*/node_modules/*' -exec dirname {} \; | sort
}

check_format() {
  local unformatted
  unformatted=$(gofmt -l .)
  if [[ -n $unformatted ]]; then
    printf 'gofmt would change:\n%s\n' "$unformatted"
    return 1
  fi
}

# check_modules fails if a go.mod or go.sum does not match the sources.
check_modules() {
  local module
  for module in $(all_modules); do
    go -C "$module" mod tidy -diff
  done
}

# check_workflow validates the workflow of the hosted CI.
check_workflow() {
  local tools=$cache/actionlint-$actionlint_version
  [[ -x $tools/actionlint ]] || GOBIN=$tools go install "github.com/rhysd/actionlint/cmd/actionlint@v$actionlint_version"
  "$tools/actionlint" .github/workflows/*.yml
}

check_api() {
  go run ./internal/checks/api
}

check_build() {
  go build -o "$scratch/bin/" ./cmd/...
}

# check_platforms builds the programs for other platforms. Only core/store/keyspace has code specific to arm64.
check_platforms() {
  if [[ -n ${CI_ALL:-} ]]; then GOARCH=arm64 go build ./cmd/...; else GOARCH=arm64 go build ./core/store/keyspace; fi
  GOOS=js GOARCH=wasm go build -o "$scratch/live.wasm" ./cmd/embersim
}

# check_lint lints every module. It limits the width only of lines that have changed since the last
# release.
check_lint() {
  local module library failed=0
  install_linter
  # The linter compiles what a package imports, but needs only its types. Without inlining that takes
  # little more than half the time. Only the tests of the heavy examples could share these builds.
  if [[ -z ${CI_ALL:-} ]]; then
    for library in go.etcd.io/etcd github.com/{cockroachdb,dgraph-io} modernc.org; do
      GOFLAGS+=" '-gcflags=$library/...=-dwarf=false -l'"
    done
  fi
  export GOGC=300 GOMEMLIMIT=6GiB
  # A cached finding keeps the path of its checkout, to which the exclusions of another do not apply.
  export GOLANGCI_LINT_CACHE=$cache/lint-$(cksum <<<"$PWD" | cut -d ' ' -f 1)
  git cat-file -e "$last_release^{commit}" || skip "this clone lacks the commit $last_release"
  # The linter keys its cache by the go.mod of its working directory, so in each module's own directory it
  # would analyze the standard library and Ember again. A workspace lets it stay here. That has only one
  # other module at a time, because the examples' requirements conflict.
  export GOWORK=$scratch/lint.work
  for module in $(all_modules); do
    echo "$module"
    rm -f "$GOWORK"
    go work init "$PWD"
    go work use "$PWD/$module"
    "$linter" run "$module/..." || failed=1
    "$linter" run --enable-only lll --new-from-rev "$last_release" "$module/..." || failed=1
  done
  return $failed
}
