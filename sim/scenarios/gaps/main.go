// Command gaps sweeps the default scenario and fails if the simulator exercises less than it did.
// It measures how many runs produced each feature (see cluster.Features), the pairs of features
// that never met in one run, the share of each check's cases that was excused, and the statement
// coverage of the core. It compares them with accepted.txt. Like any sweep, it also fails if a run
// fails or a reachable mark is not hit.
//
// A path that one run took is hardly tested, so it also names the rarest features, and the files
// with the most statements that only a few runs executed. A profile shows those statements.
//
//	go run ./sim/scenarios/gaps                    compare
//	go run ./sim/scenarios/gaps --accept           rewrite accepted.txt, to be committed
//	go run ./sim/scenarios/gaps --profile c.out    keep the coverage, for go tool cover -html
//	go run ./sim/scenarios/gaps --rare --seeds 1..400
//
// With --rare it compares nothing. It lists the branches that protect data, and that neither four
// runs nor a unit test take. Each of them needs a scenario or a test, or is dead code.
//
// Almost any change gives every seed a different run, so each comparison has a margin that chance
// does not cross; see ratchet.go.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// acceptedFile holds the gaps and the coverage that a sweep is compared with.
var acceptedFile = filepath.Join("sim", "scenarios", "gaps", "accepted.txt")

func main() {
	seeds := flag.String("seeds", "1..600", "seeds to run; fewer than were accepted will show new gaps")
	accept := flag.Bool("accept", false, "rewrite "+acceptedFile)
	profile := flag.String("profile", "", "file in which to keep the coverage profile")
	jobs := flag.Int("jobs", 0, "number of parallel runs (0: one per core)")
	rare := flag.Bool("rare", false, "list the rare branches that protect data, instead of comparing")
	flag.Parse()
	var err error
	if *rare {
		err = printRare(*seeds, *profile, *jobs)
	} else {
		err = run(*seeds, *profile, *jobs, *accept)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "gaps:", err)
		os.Exit(1)
	}
}

func printRare(seeds, profile string, jobs int) error {
	m, failure := measure(seeds, profile, jobs)
	if m == nil {
		return failure
	}
	list, err := listRareBranches(m.blocks)
	fmt.Fprint(os.Stdout, list)
	return errors.Join(failure, err)
}

func run(seeds, profile string, jobs int, accept bool) error {
	text, err := os.ReadFile(acceptedFile)
	if err != nil {
		return fmt.Errorf("run this at the root of the repository: %w", err)
	}
	accepted, err := parse(string(text))
	if err != nil && !accept {
		return fmt.Errorf("%s: %w", acceptedFile, err)
	}
	m, err := measure(seeds, profile, jobs)
	if m == nil {
		return err
	}
	fmt.Fprint(os.Stdout, m.coverage.table(accepted.coverage), m.blocks.rarestFiles(15), m.rarestFeatures(40))
	if accept { // a failed run does not invalidate the figures
		return errors.Join(err, os.WriteFile(acceptedFile, []byte(m.accept(seeds)), 0o644))
	}
	if worse := m.compare(accepted); len(worse) > 0 {
		err = errors.Join(err, fmt.Errorf("the simulator exercises less than %s says:\n  %s\nclose these gaps, or run with --accept and commit that file",
			acceptedFile, strings.Join(worse, "\n  ")))
	}
	return err
}
