# The sections that run embersim. .ci/run sources this file.

# check_pinned runs every scenario twice on each pinned seed and compares the two runs. The seeds run in
# parallel.
check_pinned() {
  local seed failed=0 names pid pids=()
  go build -o "$scratch/bin/" ./cmd/embersim
  names=$(scenarios)
  [[ -n $names ]] || { echo "embersim lists no scenarios"; return 1; }
  for seed in $pinned_seeds; do
    run_twice "$seed" $names &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do
    wait "$pid" || failed=1
  done
  return $failed
}

# check_large runs the file for 1,000 nodes with 300, which take a tenth of the time. The tests run it with 10.
check_large() {
  run_tests -count=1 -timeout "$starved_limit" -v -run Large ./sim/scenarios/record -nodes 300
}

# scenarios prints the name of each scenario.
scenarios() {
  "$scratch/bin/embersim" list | awk '$1 ~ /^[a-z][a-z0-9-]*$/ { print $1 }'
}

# run_twice SEED SCENARIO... runs each scenario twice with the seed.
run_twice() {
  local seed=$1 scenario failed=0
  shift
  for scenario in "$@"; do
    simulate --seed "$seed" --scenario "$scenario" --check $(sample "$scenario") || failed=1
  done
  return $failed
}

# sample prints the flags that scale down a scenario that would take a minute.
sample() {
  if [[ $1 == detection ]]; then
    echo --nodes 64 --duration 4m
  fi
}

# simulate runs embersim and prints its output only if the run fails.
simulate() {
  local log=$scratch/simulate.$BASHPID.log
  if timeout "$run_limit" "$scratch/bin/embersim" run "$@" >"$log" 2>&1; then
    printf 'passed: embersim run %s\n' "$*"
  else
    printf 'FAILED: embersim run %s\n' "$*"
    cat "$log"
    return 1
  fi
}

# check_sweep runs a fixed range of seeds, which must hit every mark in the core and exercise as much as
# sim/scenarios/gaps/accepted.txt says, and some short lifetimes. Then it sweeps fresh seeds for
# CI_SWEEP_SECONDS. Package member has its sweep among its tests.
check_sweep() {
  local jobs
  jobs=$(getconf _NPROCESSORS_ONLN)
  timeout "$starved_limit" go run ./sim/scenarios/gaps --seeds "$swept_seeds" --jobs "$jobs"
  go build -o "$scratch/bin/" ./cmd/embersim
  timeout "$starved_limit" "$scratch/bin/embersim" sweep --scenario lifetime --duration 4m --jobs "$jobs" --seeds "$lifetime_seeds"
  ((sweep_seconds == 0)) || sweep_fresh "$sweep_seconds"
}

# check_service runs the situations of the record beside small disturbances, here and in the last release.
check_service() {
  local old=$scratch/served-before
  mkdir "$old"
  git archive "$last_release" | tar -x -C "$old"
  go -C "$old" build -o embersim ./cmd/embersim
  run_tests -count=1 -timeout "$starved_limit" ./sim/scenarios/record -run '^TestPairs$' -pairs "$rare_pairs" -release "$old/embersim"
}

# sweep_fresh SECONDS sweeps fresh seeds: of long lifetimes for a tenth of the time, and for the rest of the default
# scenario and of its mixes that may lose writes, in equal parts. It goes on after a failure, and saves a
# shrunk run for each failing check in the directory failing-runs.
sweep_fresh() {
  local failed=0 half=$((($1 - $1 / 10 + 1) / 2))
  go build -o "$scratch/bin/" ./cmd/embersim
  rm -f failing-runs/failures.txt
  sweep_and_save "$half" --scenario swarm || failed=1
  sweep_and_save "$half" --scenario risky || failed=1
  sweep_and_save $(($1 / 10 + 1)) --scenario lifetime --duration 4m || failed=1
  if ((failed)); then
    # A sweep that was killed has printed nothing, but its results have the failures.
    "$scratch/bin/embersim" report failing-runs || true
    "$scratch/bin/embersim" report --failures failing-runs | head -c 10000000 >failing-runs/failures.txt || true
  fi
  rm -f failing-runs/*/*.jsonl # they have kilobytes for each seed that has passed
  return $failed
}

# sweep_and_save SECONDS FLAG... is one sweep of sweep_fresh.
sweep_and_save() {
  local seconds=$1
  shift
  # After SIGTERM a sweep waits for its runs, and one of them may hang outside its steps.
  timeout --kill-after 10 $((seconds + run_limit)) "$scratch/bin/embersim" sweep "$@" --seeds fresh --for "${seconds}s" --save failing-runs
}

# check_mutants checks that the simulator catches a few planted bugs that almost any seed shows, so
# that chance cannot fail a change, the four that porcupine must catch alone, and the wrong
# redirects. With CI_ALL it hunts all bugs, and replays the saved runs with those that they name. It also tries many variants of each saved run,
# because bugs lie close together.
check_mutants() {
  use_only_go
  if [[ -z ${CI_ALL:-} ]]; then
    go run ./sim/mutants --only "$common_bugs,$porcupine_bugs" --seeds "$hunted_seeds"
    go run ./sim/mutants --only replica-serves-stale-read --seeds "$stale_read_seeds"
    go run ./sim/mutants --only 'redirect-*' --seeds 3..3 # the README's run
    return
  fi
  run_tests -count=1 -timeout 30m ./sim/scenarios -run TestSavedRuns -variants 100
  go run ./sim/mutants --build --saved
  go run ./sim/mutants --seeds "$hunted_seeds"
}

check_determinism() {
  need_32_bits
  # At its low priority, a run may get no core while another section uses both.
  go run -C integration ./determinism --timeout "$starved_limit" --scenario swarm --seeds "1..$(wc -w <<<"$pinned_seeds")"
}
