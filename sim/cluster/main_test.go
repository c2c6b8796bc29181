package cluster

import (
	"os"
	"runtime/debug"
	"testing"
)

// TestMain collects garbage as rarely as embersim does. A run's allocations live until it ends, so
// the default setting would spend a third of the time marking them.
func TestMain(m *testing.M) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(1600)
	}
	os.Exit(m.Run())
}
