# The sections that run real nodes, with other programs. .ci/run sources this file.

# check_faults runs the end-to-end tests, which kill and pause nodes and partition the network. It tests
# the binary that users get, which is built with its profile. The release's embersim shares no compiled
# package with any other build and is not run here, so only CI_ALL builds it with the script's flags.
check_faults() {
  [[ -n ${CI_ALL:-} ]] || export EMBER_PROGRAM=embernode
  need_redis
  need_namespaces
  if git diff --quiet HEAD; then
    GOGC=400 deploy/release.sh "$scratch/release" linux/"$(go env GOHOSTARCH)"
  else # the script builds only commits
    GOGC=400 GOFLAGS='' go build -trimpath -o "$scratch/release/" ./cmd/embernode
  fi
  EMBER_E2E_BINARY=$(echo "$scratch"/release/embernode*)
  export EMBER_E2E_BINARY
  go version -m "$EMBER_E2E_BINARY" | grep -e '-pgo=.*default.pgo'
  go test -C integration -count=1 -timeout 20m -skip "$other_tests" ./e2e -rounds "$fault_rounds"
}

# check_connections opens as many connections as a node accepts by default.
check_connections() {
  EMBER_MANY_CONNECTIONS=10000 run_tests -count=1 -timeout 4m -run '^TestManyHalfSentCommands$' -v ./cmd/embernode/internal/realnodetest
}

# check_overload tests on real nodes that a client harms only itself, and that other clients do not wait clearly
# longer than in the last release.
check_overload() {
  local old=$scratch/overloaded-before
  mkdir "$old"
  git archive "$last_release" | tar -x -C "$old"
  go -C "$old" build -o embernode ./cmd/embernode
  run_tests -count=1 -timeout 20m ./cmd/embernode/internal/realnodetest -run '^TestAClientHarmsOnlyItself$' -release "$old/embernode"
}

# check_previous upgrades a cluster of the last release, and runs the usual setups with their defaults.
# check_upgrade stops and upgrades clusters of the lowest and the highest format level that no longer serves.
check_previous() {
  need_redis
  upgrade_from "$last_release" '^Test(RollingUpgrade|Defaults)$'
}
check_upgrade() {
  upgrade_from d261056 '^TestOfflineUpgrade$'
  upgrade_from df218557 '^TestOfflineUpgrade$'
}

# upgrade_from builds an earlier release from the repository's history, and runs tests that upgrade its
# clusters. It fails in a shallow clone that lacks the commit.
upgrade_from() {
  need_namespaces
  run_tests -C integration -count=1 -timeout 20m -v ./e2e -run "$2" -from "$1"
}

# check_compatible runs the last release's own end-to-end tests against the new binary. The current
# tests cannot show a broken program, because a change adapts them.
check_compatible() {
  local old=$scratch/last-release binary=$scratch/bin/embernode cli=cmd/embernode/internal/cli
  local tests=cmd/embernode/internal/realnodetest
  local skipped=$other_tests name reason failed=0
  need_redis
  need_namespaces
  mkdir "$old"
  git archive "$last_release" | tar -x -C "$old"
  while read -r name reason; do
    if [[ -z $reason ]] || ! grep -rqF "func ${name%%/*}(" "$old/$tests" "$old/integration/e2e"; then
      echo "may-fail.txt: $name lacks a reason, or is no test of $last_release"
      return 1
    fi
    skipped+="|^$name\$"
  done < <(grep -vE '^(#|$)' .ci/last-release/may-fail.txt)
  go build -o "$binary" ./cmd/embernode
  sed -i 's/^func Run(/func replacedRun(/' "$old/$cli/cli.go"
  cp core/version.go "$old/core" # the tests compare the binary's version with it
  cp .ci/last-release/new_binary.go "$old/$cli"
  # With the flags of the section upgrade, the build cache applies although the directory is new.
  local flags=(-trimpath "-gcflags=$(go list -m)/...=-dwarf=false -l" -count=1 -timeout 20m -skip "$skipped")
  go test -C "$old" "${flags[@]}" -ldflags "-X $(go list -m)/$cli.newBinary=$binary" "./$tests" || failed=1
  EMBER_E2E_BINARY=$binary go test -C "$old/integration" "${flags[@]}" ./e2e || failed=1
  return $failed
}

# check_deploy validates the files in deploy/, and runs them in network namespaces. The chart runs under
# a real control plane.
check_deploy() {
  need_namespaces
  need_deploy_tools
  need "systemd-analyze haproxy" systemd haproxy
  helm lint --strict deploy/helm/ember --set image=ember
  promtool check rules --lint-fatal deploy/prometheus/alerts.yaml
  promtool test rules deploy/prometheus/alerts_test.yaml
  # systemd-analyze reports an unknown directive without failing, and wants the program to exist.
  sed 's,^ExecStart=[^ ]*,ExecStart=/bin/true,' deploy/systemd/ember.service >"$scratch/ember.service"
  systemd-analyze verify "$scratch/ember.service" 2>&1 | awk '{ print } /ember\.service/ { failed = 1 } END { exit failed }'
  run_tests -C integration -count=1 -timeout 8m -v ./e2e -run '^TestDeploy'
  need_redis
  need_busybox
  go build -o "$scratch/bin/" ./cmd/embernode
  EMBERNODE=$scratch/bin/embernode run_tests -C integration -count=1 -timeout 4m -v ./image
}

# check_scanners scans a cluster with clients that store the SCAN cursor in a float or a signed integer:
# node-redis 4, phpredis and redis_exporter.
check_scanners() {
  local tools=$cache/scanners
  need_node
  need php php-cli php-redis
  php --ri redis >/dev/null || apt_install php-redis || skip "it needs phpredis"
  [[ -d $tools/node_modules/redis ]] || npm install --silent --no-audit --no-fund --prefix "$tools" redis@4
  [[ -x $tools/bin/redis_exporter ]] || GOBIN=$tools/bin go install github.com/oliver006/redis_exporter@v1.62.0
  PATH="$PATH:$tools/bin" NODE_PATH="$tools/node_modules" run_tests -count=1 -timeout 4m -v -run '^TestScanningClients$' ./cmd/embernode/internal/realnodetest
}

# check_libraries runs the main examples of popular Redis libraries for Node.js against a three-node
# cluster. Those for Go are in integration/clients.
check_libraries() {
  local port=$((10000 + $$ % 10000)) cluster status=0
  need_node
  install_javascript
  go build -o "$scratch/bin/" ./cmd/embernode
  "$scratch/bin/embernode" dev --nodes 3 --port "$port" >"$scratch/cluster" 2>&1 &
  cluster=$!
  timeout 30 bash -c 'until grep -q "Ctrl-C" "$0"; do sleep 0.1; done' "$scratch/cluster" || { cat "$scratch/cluster"; return 1; }
  export EMBER_CLUSTER=127.0.0.1:$port
  (cd "$scratch/javascript" && timeout 60 node --test) || status=1
  kill "$cluster" && wait "$cluster" || true
  return $status
}

# check_silence takes five cluster clients through the loss of each primary's machine.
check_silence() {
  need_python
  need_node
  need_namespaces
  install_javascript
  EMBER_JAVASCRIPT=$scratch/javascript run_tests -C integration -count=1 -timeout 8m -v ./e2e -run '^TestSilentMachine'
}

# check_standalone runs Celery, Sidekiq, BullMQ and Django's cache against standalone mode, and three
# clients in Sentinel mode through the loss of the primary.
check_standalone() {
  need_python
  need_node
  need_namespaces
  need sidekiq ruby-sidekiq # 6.4.1 in Debian 12
  install_javascript
  go build -o "$scratch/bin/" ./cmd/embernode
  EMBERNODE=$scratch/bin/embernode EMBER_JAVASCRIPT=$scratch/javascript run_tests -C integration -count=1 -timeout 4m -v ./standalone
}

# check_peers exchanges dumps, AOFs and payloads with three other servers.
check_peers() {
  need_peers
  need_redis
  run_tests -count=1 -timeout 20m -v -run '^TestPeers' ./cmd/embernode/internal/realnodetest
}

# check_bench checks that the benchmark still works; its figures mean nothing here. Without CI_ALL it
# leaves out the suites that exercise the same code again.
check_bench() {
  local suites=pipelines,migration sizes=() limit=5m
  [[ -z ${CI_ALL:-} ]] || suites=full sizes=(--scale 0.02) limit=20m
  need_peers
  need_redis
  go build -o "$scratch/bin/" ./cmd/embernode ./bench
  local tiny=("$scratch/bin/bench" --ember "$scratch/bin/embernode" --keys 10000 --repeats 1 --limit "$limit")
  "${tiny[@]}" --seconds 0.05
  [[ -n ${CI_ALL:-} ]] || "${tiny[@]}" --suite commands --servers redis,ember --scale 0.001 --batch 1ns >/dev/null
  "${tiny[@]}" --suite "$suites" --servers redis,ember --requests 5000 --seconds 0.3 --large-value 16 "${sizes[@]}"
  # Leave out Redis, because it takes twenty seconds to fail over.
  [[ -n ${CI_ALL:-} ]] || "${tiny[@]}" --suite replication --servers ember --requests 5000 --seconds 0.3
  go -C bench/durable test -count=1 -bench . -benchtime 100x
}

# check_instructions fails if a command takes more CPU instructions or system calls than are accepted.
check_instructions() {
  need "valgrind strace" valgrind strace
  go run ./bench/instructions
}
