package core

import (
	"os"
	"runtime/debug"
	"testing"
)

// TestMain collects garbage less often, because each test builds whole nodes and drops them.
func TestMain(m *testing.M) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	os.Exit(m.Run())
}
