package core

import (
	"os"
	"runtime/debug"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// TestMain collects garbage less often, because each test builds whole nodes and drops them.
func TestMain(m *testing.M) {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	os.Exit(m.Run())
}

func init() { longtest.QuickRapidChecks(8) }

// checkInterval is how many steps pass between two calls of Node.Check in a harness. Check visits
// every key, so at 1 it takes half of the tests' time.
var checkInterval = longtest.Pick(16, 1)
