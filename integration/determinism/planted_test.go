package main

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// TestMain lets the test binary act as the child process that runs a WebAssembly module.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == wasmMode {
		os.Exit(runModule(context.Background(), os.Args[2:], os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

// plantedCase returns the run of testdata/planted with one mistake.
func plantedCase(mistake string) runSpec {
	return runSpec{
		name:      mistake,
		arguments: []string{mistake},
		traced:    func(file string) []string { return []string{mistake, file} },
	}
}

func plantedOutcome(stdout []byte) (outcome, error) {
	if len(stdout) == 0 {
		return outcome{}, errors.New("no output")
	}
	return outcome{hash: string(bytes.TrimSpace(stdout))}, nil
}

// TestGate checks that a deterministic program passes and that each kind of mistake fails.
func TestGate(t *testing.T) {
	longtest.External(t) // it compiles the standard library for two other platforms
	// The test cache tracks only the files that the test itself opens. Read the program's source,
	// so that changing it invalidates the cached result.
	if _, err := os.ReadFile("testdata/planted/main.go"); err != nil {
		t.Fatal(err)
	}
	ctx, directory := t.Context(), t.TempDir()
	platforms, err := build(ctx, "./testdata/planted", directory)
	if err != nil {
		t.Fatal(err)
	}
	mistakes := []string{"map-order", "select", "clock", "address", "time-zone", "failure"}
	if narrow := func(p platform) bool { return p.name == "386" || p.name == "arm" }; slices.ContainsFunc(platforms.all, narrow) {
		mistakes = append(mistakes, "int-size")
	} else {
		t.Run("int-size", func(t *testing.T) { longtest.Skip(t, "this machine runs no 32-bit programs") })
	}
	g := gate{platforms: platforms.all, extract: plantedOutcome, jobs: 2, timeout: time.Minute}
	for _, mistake := range append([]string{"none"}, mistakes...) {
		g.cases = append(g.cases, plantedCase(mistake))
	}
	comparisons := g.run(ctx)

	none := comparisons[0]
	if !none.same() {
		t.Errorf("a deterministic program failed: %q", none.problems())
	}
	if got := g.locate(ctx, none, len(g.platforms)-1, directory); !strings.Contains(got, "agree") {
		t.Errorf("equal traces: %s", got)
	}
	for _, c := range comparisons[1:] {
		if c.same() {
			t.Errorf("the mistake %s was not detected", c.spec.name)
		}
	}
	checkWasmDisagree(t, g, comparisons)
	checkEndless(t, g)

	var out bytes.Buffer
	if err := explain(ctx, g, comparisons, directory, &out); !errors.Is(err, errDifferent) {
		t.Errorf("explain returned %v", err)
	}
	for _, want := range []string{
		"an invariant is broken", "exit status 3",
		// int-size and clock differ in the line after the 64 common ones.
		"the traces diverge at line 65:",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the explanation lacks %q:\n%s", want, out.String())
		}
	}
}

// checkWasmDisagree checks that the two WebAssembly platforms alone detect map order, select and
// clock reads, and that their results are repeatable.
func checkWasmDisagree(t *testing.T, g gate, comparisons []comparison) {
	n := len(g.platforms)
	for _, c := range comparisons {
		one, two := c.results[n-2].outcome.hash, c.results[n-1].outcome.hash
		different := c.spec.name == "map-order" || c.spec.name == "select" || c.spec.name == "clock"
		if (one != two) != different {
			t.Errorf("%s: the hashes of wasm are %s and %s", c.spec.name, one, two)
		}
		if again := g.runOne(t.Context(), g.platforms[n-1], c.spec); again.outcome.hash != two {
			t.Errorf("%s: wasm 2 gave hash %s, then %s", c.spec.name, two, again.outcome.hash)
		}
	}
}

// checkEndless checks that an endless run times out on every platform.
func checkEndless(t *testing.T, g gate) {
	g.timeout, g.cases = 100*time.Millisecond, []runSpec{plantedCase("endless")}
	for _, r := range g.run(t.Context())[0].results {
		if !errors.Is(r.err, context.DeadlineExceeded) {
			t.Errorf("%s: an endless run gives %v", r.platform, r.err)
		}
	}
}
