// Package outside has tests that cannot be simulated.
package outside

import (
	"net"
	"os"
	"os/exec"
	"runtime"
	"testing"
)

func TestProcess(t *testing.T) { exec.Command("true").Run() }

func TestDatabase(t *testing.T) {
	if _, err := net.Dial("tcp", os.Getenv("DATABASE")); err != nil {
		t.Fatal(err)
	}
}

func TestLookup(t *testing.T) {
	if _, err := net.LookupHost("db.invalid"); err != nil {
		t.Fatal(err)
	}
}

func TestAllocations(t *testing.T) { testing.AllocsPerRun(1, func() {}) }

func TestStatistics(t *testing.T) {
	var stats runtime.MemStats
	if runtime.ReadMemStats(&stats); stats.Mallocs == 0 {
		t.Error("nothing was allocated")
	}
}
