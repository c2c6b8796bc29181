//go:build long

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
)

// TestMain lets the test's own binary be the process of a module.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == wasmMode {
		os.Exit(runModule(context.Background(), os.Args[2:], os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

// plantedCase runs one mode of testdata/planted.
func plantedCase(mistake string) scene {
	return scene{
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

// TestGate shows that the gate opens for a program that is a function of its arguments, and that each kind of mistake
// closes it.
func TestGate(t *testing.T) {
	// The go command sees what a test opens, not what a process that it starts does: read the program's source, so that a
	// change of it invalidates the cached result of this test.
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
		t.Log("no program with an int of 32 bits runs here: the mistake int-size is not tried")
	}
	g := gate{platforms: platforms.all, extract: plantedOutcome, jobs: 2, timeout: time.Minute}
	for _, mistake := range append([]string{"none"}, mistakes...) {
		g.cases = append(g.cases, plantedCase(mistake))
	}
	comparisons := g.run(ctx)

	none := comparisons[0]
	if !none.same() {
		t.Errorf("the gate is closed to a program without a mistake: %q", none.problems())
	}
	if got := g.locate(ctx, none, len(g.platforms)-1, directory); !strings.Contains(got, "agree") {
		t.Errorf("equal traces: %s", got)
	}
	for _, c := range comparisons[1:] {
		if c.same() {
			t.Errorf("the gate is open to %s", c.scene.name)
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
		// The first 64 lines of the trace are the same, and int-size and clock differ in the one after them.
		"the traces part at line 65:",
	} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the explanation lacks %q:\n%s", want, out.String())
		}
	}
}

// checkWasmDisagree shows that the two wasm worlds find by themselves, and the same way each time, what they are for.
func checkWasmDisagree(t *testing.T, g gate, comparisons []comparison) {
	n := len(g.platforms)
	for _, c := range comparisons {
		one, two := c.results[n-2].outcome.hash, c.results[n-1].outcome.hash
		different := c.scene.name == "map-order" || c.scene.name == "select" || c.scene.name == "clock"
		if (one != two) != different {
			t.Errorf("%s: the hashes of wasm are %s and %s", c.scene.name, one, two)
		}
		if again := g.runOne(t.Context(), g.platforms[n-1], c.scene); again.outcome.hash != two {
			t.Errorf("%s: wasm 2 has the hash %s, and again %s", c.scene.name, two, again.outcome.hash)
		}
	}
}

// checkEndless shows that a run that does not end is stopped, and named as such, on every platform.
func checkEndless(t *testing.T, g gate) {
	g.timeout, g.cases = 100*time.Millisecond, []scene{plantedCase("endless")}
	for _, r := range g.run(t.Context())[0].results {
		if !errors.Is(r.err, context.DeadlineExceeded) {
			t.Errorf("%s: an endless run gives %v", r.platform, r.err)
		}
	}
}
