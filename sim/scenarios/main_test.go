package scenarios_test

import (
	"os"
	"runtime/debug"
	"testing"
)

// TestMain runs the garbage collector as rarely as embersim does. A run's allocations live until it
// ends, so by default a third of the time would go into scanning them.
func TestMain(m *testing.M) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(1600)
	}
	os.Exit(m.Run())
}
