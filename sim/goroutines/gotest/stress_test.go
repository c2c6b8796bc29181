//go:build linux && (amd64 || arm64)

package gotest

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/search"
)

func TestStressGivesANote(t *testing.T) {
	output := execute(t, sample, exitPassed, "./suites", "-run=Fragile", "-seeds=60", "-for=1m")
	for cause, want := range map[string]string{`if a goroutine is late, here by [12]0ms`: "not done", "with -count=2": "not the first"} {
		note := regexp.MustCompile(`note: TestFragile fails ` + cause + `: embersim test (.*)`).FindStringSubmatch(output)
		if note == nil {
			t.Fatalf("no note that it fails %s\n%s", cause, output)
		}
		expect(t, execute(t, ".", exitFailed, strings.Fields(strings.ReplaceAll(note[1], "'", ""))...), want)
	}
}

// Ordinary seeds would soon find the failure too, so this runs only those that pass.
func TestStressedFailureCountsIfAShortDelayRemains(t *testing.T) {
	longtest.Costly(t)
	t.Chdir(sample)
	c := newCommand(t, io.Discard, io.Discard)
	c.options, _ = parseFlags([]string{"./flaky", "-run=TestLate$"})
	c.scratch = t.TempDir()
	packages, err := c.listPackages()
	if err != nil {
		t.Fatal(err)
	}
	c.prepare(t.Context(), packages[0])
	p := packages[0].tests[0].whole
	p.test.survey()
	p.record(p.first)

	var last search.Outcome
	for seed := uint64(1); seed < 200 && p.alarms == 0; seed++ {
		if p.delays(seed) && p.try(p.drawn(seed)).completed() {
			last, _ = p.Run(search.Trial{Seed: seed})
		}
	}
	if !last.Failed() {
		t.Fatalf("no seed has failed; the note is %q", p.stresses.lateNote)
	}
	report := p.judge(t.Context())
	expect(t, strings.Join(report.lines, "\n"), `fails only if a goroutine is late, here by 2ms`)
	// The seed alone would pass.
	again := append(p.seedFlags(fmt.Sprint(report.seeds[0])), "./flaky")
	expect(t, execute(t, ".", exitFailed, again...), "not done")
}
