package main

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"
)

// runSpec is a run that must have the same result on every platform.
type runSpec struct {
	name      string
	arguments []string
	// traced returns arguments that also write a trace to file. It is nil if the program cannot.
	traced func(file string) []string
}

// outcome is the part of a run's output that is compared.
type outcome struct {
	hash string // hash of all events
	rest string // the other results, in canonical form
}

// result is the result of one run on one platform.
type result struct {
	platform string
	outcome  outcome
	took     time.Duration
	err      error
}

// comparison holds the results of a run, in the order of the platforms.
type comparison struct {
	spec    runSpec
	results []result
}

// gate executes every run on every platform.
type gate struct {
	platforms []platform
	cases     []runSpec
	extract   func(stdout []byte) (outcome, error)
	jobs      int
	timeout   time.Duration // for each run
}

func (g gate) run(ctx context.Context) []comparison {
	comparisons := make([]comparison, len(g.cases))
	slots := make(chan struct{}, max(g.jobs, 1))
	var running sync.WaitGroup
	for i, c := range g.cases {
		comparisons[i] = comparison{c, make([]result, len(g.platforms))}
		for j, p := range g.platforms {
			slots <- struct{}{}
			running.Go(func() {
				defer func() { <-slots }()
				comparisons[i].results[j] = g.runOne(ctx, p, c)
			})
		}
	}
	running.Wait()
	return comparisons
}

func (g gate) runOne(ctx context.Context, p platform, c runSpec) result {
	r := result{platform: p.name}
	directory, err := os.MkdirTemp("", "determinism-run-")
	if err != nil {
		r.err = err
		return r
	}
	defer os.RemoveAll(directory)
	ctx, cancel := context.WithTimeout(ctx, g.timeout)
	defer cancel()

	start := time.Now()
	stdout, err := p.run(ctx, func(string) []string { return c.arguments }, directory)
	r.took = time.Since(start)
	// A failed run may still print a report, whose hash shows whether it failed in the same way
	// everywhere.
	r.outcome, r.err = g.extract(stdout)
	if err != nil {
		r.err = err
	}
	return r
}

// same reports whether all runs succeeded with the same outcome.
func (c comparison) same() bool {
	return len(c.problems()) == 0
}

// firstDifferent returns the index of the first result that differs from the one at index 0, or 0.
func (c comparison) firstDifferent() int {
	for i, r := range c.results {
		if r.outcome != c.results[0].outcome {
			return i
		}
	}
	return 0
}

func (c comparison) problems() []string {
	var problems []string
	first := c.results[0]
	for _, r := range c.results {
		if r.err != nil {
			problems = append(problems, fmt.Sprintf("%s: %v", r.platform, r.err))
		}
		switch {
		case r.outcome.hash != first.outcome.hash:
			problems = append(problems,
				fmt.Sprintf("%s has hash %s, %s has %s", r.platform, r.outcome.hash, first.platform, first.outcome.hash))
		case r.outcome.rest != first.outcome.rest:
			problems = append(problems, fmt.Sprintf("%s and %s have the same hash but different reports: %s, %s",
				r.platform, first.platform, r.outcome.rest, first.outcome.rest))
		}
	}
	return problems
}
