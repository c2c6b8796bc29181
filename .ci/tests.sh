# The sections that run go test. .ci/run sources this file.

# At its large size this test takes minutes, so only the section pairs runs it at that size.
readonly pairs_test='^TestPairsOfStates$'

# run_tests runs go test, and fails if -run selects no test, as after a renaming.
run_tests() {
  local log=$scratch/tests.$BASHPID.log
  go test "$@" 2>&1 | tee "$log"
  if grep -q 'no tests to run' "$log"; then
    echo "go test $* selects no test"
    return 1
  fi
}

# use_only_go makes tests skip what needs another program.
use_only_go() {
  export GOFLAGS=$plain_flags
  unset EMBER_NO_SKIP
}

# test_half runs the tests of the simulator, of the store, or without an argument of both, at their small
# sizes. It does not vet, because the linter does.
test_half() {
  local simulator packages=./...
  use_only_go
  unset EMBER_LONG_TESTS
  simulator=$(go list $(<internal/checks/tidy/framework.txt))
  case $1 in
    simulator) packages=$simulator ;;
    store) packages=$(go list ./... | grep -vxF "$simulator") ;;
  esac
  go test -vet=off $packages
}

# check_quick runs the README's test commands, with only Go. That includes the corpus of each fuzz target,
# and the files of earlier releases. EMBER_COSTLY_TESTS adds the costly tests to the same command, so that
# no test binary is linked twice, unless the section test runs them at their large sizes. Other sections run
# beside it, so a package gets more time.
check_quick() {
  use_only_go
  unset EMBER_LONG_TESTS
  if wanted test; then unset EMBER_COSTLY_TESTS; fi
  local failed=0
  go test -count=1 -timeout 30m -pgo=off -vet=off ./... || failed=1
  go test -C integration -count=1 ./... || failed=1
  return $failed
}

# check_short runs the command for daily work on the packages with property tests, which then try other
# cases. In the rest, -short only skips tests.
check_short() {
  use_only_go
  unset EMBER_LONG_TESTS
  local imports='{{.ImportPath}} {{join .TestImports " "}} {{join .XTestImports " "}}'
  go test -short -count=1 -pgo=off -vet=off $(go list -f "$imports" ./... | awk '/ pgregory.net\/rapid( |$)/ { print $1 }')
}

# check_test runs the tests at their large sizes, with other programs. Other sections have run e2e and
# standalone. It uses no cached result, because the go command does not know which programs a test
# builds or runs.
check_test() {
  local packages sized=./... failed=0
  need_redis
  need_postgres
  need_browser
  need_namespaces
  need_32_bits
  if wanted quick; then sized=$(sized_packages); fi
  packages=$(go list -C integration ./... | grep -vE '/(e2e|standalone)$')
  go test -count=1 -timeout 30m -skip "$other_tests|$pairs_test" $sized || failed=1
  go test -C integration -count=1 -timeout 30m -skip "$other_tests" $packages || failed=1
  return $failed
}

# check_pairs runs every command in every pair of a node's states.
check_pairs() {
  run_tests -count=1 -timeout "$starved_limit" -run "$pairs_test" ./core
}

# sized_packages prints the packages whose tests have a large size, are costly, need other programs or can
# be skipped. The section quick runs the others in exactly the same way.
sized_packages() {
  local calls='longtest\.(Pick|Enabled|Quick|Costly|AllCostly|External|HasExternal|Skip)'
  if grep -rqE --include='*.go' --exclude='*_test.go' "$calls" .; then # any test may import that file
    echo ./...
    return
  fi
  go list -f '{{.ImportPath}}' ./... |
    grep -xFf <(grep -rlE --include='*_test.go' "$calls" . | sed -E "s,^\.(.*)/[^/]*,$(go list -m)\1,")
  # These are the packages that have other test files without the tag external.
  local files='{{.ImportPath}} {{.TestGoFiles}} {{.XTestGoFiles}}'
  comm -23 <(go list -f "$files" ./... | sort) <(GOFLAGS=$plain_flags go list -f "$files" ./... | sort) | cut -d ' ' -f 1
}

# check_narrow tests the deterministic packages with a 32-bit int, against the same golden files. The
# section determinism compares whole runs, and the section test makes the comparisons with Redis.
check_narrow() {
  use_only_go
  need_32_bits
  if [[ $narrow_arch == arm ]]; then
    # The emulator is about ten times slower, so it runs only the golden files.
    GOARCH=arm go test -exec qemu-arm -timeout "$starved_limit" -run 'Script|Golden|Replies' ./core/...
    return
  fi
  # Property tests try fewer cases than in the section test, because only the size of int differs.
  export RAPID_CHECKS=20
  # Without CI_ALL, test only the packages that decode numbers and lengths from outside or size
  # memory by them.
  local packages=(./core/{replication,resp,topology,wire} ./core/store/{command,datalog,keyspace,rdb,script})
  if [[ -n ${CI_ALL:-} ]]; then
    packages=($(go list ./core/... ./sim/... ./storage/disksim/... ./transport/netsim/... |
      grep -vE '/sim/(scenarios|story|cluster/simfile|internal/watchdog|program/simcommand)'))
  fi
  GOARCH=386 go test -vet=off -timeout "$starved_limit" -skip "$pairs_test" "${packages[@]}"
}

# check_race runs the packages that have goroutines under the race detector. Of the two with many tests of
# real nodes, only CI_ALL runs all. Those that begin with TestRace start each of a node's goroutines.
check_race() {
  local simulated some='^TestRace' packages=(. ./transport/udp/... ./transport/busy ./internal/disk ./sim/search)
  packages+=(./internal/server/{clientio,daemon,logging,relay,wal})
  need_redis
  if [[ -n ${CI_ALL:-} ]]; then
    need_namespaces
    some=.
    packages+=(./internal/server/config ./internal/tools/...)
  fi
  CGO_ENABLED=1 go test -race -vet=off -timeout 8m "${packages[@]}"
  CGO_ENABLED=1 run_tests -race -vet=off -timeout 8m -run "$some" -skip "$other_tests" ./cmd/embernode/internal/realnodetest ./internal/server
  # The simulations of member start no goroutine, and the race detector makes them ten times slower. So the
  # long ones, whose files have no test of a real member, run only in other sections.
  simulated=$(sed -nE 's/^func (Test\w+)\(.*/\1/p' \
    member/internal/engine/{*sweep,balance,cluster,durable,move,policy,replicas_cases,replicas_health,roll}_test.go | paste -sd '|')
  CGO_ENABLED=1 EMBER_LONG_TESTS=0 go test -race -vet=off -timeout 15m -skip "ListenOnAllInterfaces|^($simulated)\$" ./member/...
  CGO_ENABLED=1 run_tests -race -vet=off -timeout 8m -run Steering ./embertest
  CGO_ENABLED=1 run_tests -C integration -race -vet=off -timeout 8m -run Concurrently ./embertest
  [[ -z ${CI_ALL:-} ]] || CGO_ENABLED=1 go test -C integration -race -vet=off -timeout 8m ./clients
  [[ -z ${CI_ALL:-} ]] || CGO_ENABLED=1 go test -race -vet=off -timeout 15m ./sim/goroutines
}

# check_fuzz runs every fuzz target briefly, which finds what a bad change breaks at once. It links each
# package's test binary once for all of its targets. Without CI_ALL only the coverage of that package
# guides the fuzzer, because instrumenting what it imports takes far longer than the fuzzing.
check_fuzz() {
  local targets=() target folder last='' program=$scratch/fuzz.test failed=0
  local guidance='-gcflags=-dwarf=false -d=libfuzzer'
  [[ -z ${CI_ALL:-} ]] || guidance=-fuzz=.
  mapfile -t targets < <(grep -rHoE --include='*_test.go' --exclude-dir=testdata '^func Fuzz[A-Za-z0-9_]*' . | sed -E 's,/[^/]*:func , ,' | sort)
  if ((${#targets[@]} == 0)); then
    echo "no fuzz targets were found"
    return 1
  fi
  for target in "${targets[@]}"; do
    folder=${target%% *}
    if [[ $folder != "$last" ]]; then
      go test -c "$guidance" -ldflags=-w -o "$program" "$folder" || return 1
      last=$folder
    fi
    (cd "$folder" && fuzz "$program" "$target") || failed=1
  done
  return $failed
}

# fuzz PROGRAM "FOLDER NAME" runs one target. On a busy machine its seed corpus can use up the time before
# any new input is tried, so it then tries again for longer.
fuzz() {
  local program=$1 target=$2 log=$scratch/fuzz.log factor tried
  for factor in 1 4 16 64; do
    # By default the fuzzer may spend all of its time on minimizing the first interesting input.
    "$program" -test.run '^$' -test.fuzz "^${target##* }\$" -test.fuzztime "$((factor * fuzz_seconds))s" \
      -test.fuzzminimizetime 20x -test.fuzzcachedir "$scratch/fuzz" >"$log" 2>&1 || break
    tried=$(grep -oE 'execs: [0-9]+' "$log" | tail -n 1) || continue
    printf '%-50s %s\n' "$target" "$tried"
    return
  done
  echo "$target FAILED"
  cat "$log"
  return 1
}

# check_examples tests the examples. Each is a separate module, so it sees only what users can import.
# The section lint vets them all. The heavy ones would need another minute or more of CPU each to
# compile with the patched standard library.
check_examples() {
  local module
  for module in examples/*/go.mod; do
    module=$(dirname "$module")
    if [[ $module =~ orders|river ]]; then
      echo "$module runs in the section services"
    elif [[ -z ${CI_ALL:-} && $module =~ badger|etcd|nats|pebble|sqlite ]]; then
      echo "$module runs only with CI_ALL"
    else
      go -C "$module" test -vet=off -count=1 -timeout 30m ./...
    fi
  done
}

# check_services tests the ready hosts, and the examples that need PostgreSQL.
check_services() {
  local module failed=0
  need_postgres
  for module in sim/hosts examples/orders examples/river; do
    go -C "$module" test -vet=off -count=1 -timeout 30m ./... || failed=1
  done
  return $failed
}

# check_served runs the real server and its tools under sim/goroutines.
check_served() {
  run_tests -count=1 -timeout 30m -run '^TestSimulated' ./internal/checks/servedtest
  run_tests -C integration -count=1 -timeout 30m -run '^TestSimulated' ./simulated
}
