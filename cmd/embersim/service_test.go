package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func TestSweepNamesTheWorstService(t *testing.T) {
	args := []string{"sweep", "--scenario", "one-fault", "--seeds", "1..4"}
	_, out, _ := execute(args...)
	worst := regexp.MustCompile(`longest outage +\S+ +\S+ +\S+ +(\S+) +(\d+)`).FindStringSubmatch(out)
	if worst == nil || strings.Contains(out, "excused") {
		t.Fatalf("the sweep must show outages, and no excuses:\n%s", out)
	}
	_, run, _ := execute("run", "--scenario", "one-fault", "--seed", worst[2])
	if !strings.Contains(line(run, "outages"), "for "+worst[1]+" from") || !strings.Contains(line(run, "service"), "p99") {
		t.Errorf("the worst seed must have an outage of %s:\n%s", worst[1], run)
	}

	path := filepath.Join(t.TempDir(), "sweep.json")
	_, lines, _ := execute(append(args, "--json")...)
	if err := os.WriteFile(path, []byte(lines), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, report, _ := execute("report", "--verbose", path); !strings.Contains(report, worst[0]) || !strings.Contains(report, "excused: ") {
		t.Errorf("report --verbose must show the same outages, and the excuses:\n%s", report)
	}
}
