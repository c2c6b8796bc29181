package main

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"path/filepath"
	"testing"
)

// TestEmbernode runs the suites that need no redis-benchmark on two real nodes, and reads the
// result as JSON.
func TestEmbernode(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "embernode")
	if output, err := exec.CommandContext(t.Context(), "go", "build", "-pgo=off", "-o", binary, "../cmd/embernode").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	var out, log bytes.Buffer
	err := run(t.Context(), []string{"--ember", binary, "--servers", "ember,ember", "--suite", "memory,collector", "--keys", "1000",
		"--seconds", "1", "--repeats", "1", "--json"}, &out, &log)
	if err != nil {
		t.Fatalf("%v\n%s", err, log.String())
	}
	var r result
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		t.Fatal(err)
	}
	if len(r.Servers) != 2 || r.Servers[1].Name != "ember (2)" || r.Servers[1].Version == "" {
		t.Errorf("the servers are %+v", r.Servers)
	}
	figures := map[figure]int{}
	for _, row := range r.Rows {
		figures[row.Figure]++
		if row.Values[0] == nil {
			t.Errorf("%s, %s: nothing was measured", row.Test, row.Figure)
		}
		if v := row.Values[0]; row.Figure == collectorCycles && v != nil && v.Median < 1 {
			t.Error("no garbage collection was measured")
		}
	}
	if figures[residentPerKey] != 3 || figures[collectorCPUShare] != 1 || figures[longestPause] != 1 {
		t.Errorf("the figures are %v", figures)
	}
}
