package servedtest

import (
	"os"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/search"
)

func TestMain(m *testing.M) {
	longtest.AllStartPrograms()
	longtest.AllCostly()
	goroutines.Main(m)
}

// plantedSeeds is the number of seeds in which a test must catch a bug of sim/mutants.
const plantedSeeds = 100

// simulate is sweepSeeds for a test that runs only at the large size.
func simulate(t *testing.T, test goroutines.Test, seeds uint64, marks ...string) {
	t.Helper()
	needLargeSize(t)
	sweepSeeds(t, test, seeds, marks...)
}

// sweepSeeds sweeps the first seeds of a test, which must hit the marks.
func sweepSeeds(t *testing.T, test goroutines.Test, seeds uint64, marks ...string) {
	t.Helper()
	needOverlay(t)
	if os.Getenv("EMBER_PLANTED_BUG") != "" { // neither shrink nor keep the failure
		seeds, test.Options.ShrinkFor, test.Options.Directory = plantedSeeds, time.Nanosecond, t.TempDir()
	}
	test.Options.Seeds, test.Options.Marks = search.Range{First: 1, Last: seeds}, marks
	goroutines.Run(t, test)
}

func needLargeSize(t *testing.T) {
	t.Helper()
	if !longtest.Enabled() {
		longtest.Skip(t, "it is slow: run it with EMBER_LONG_TESTS=1")
	}
	needOverlay(t)
}

func needOverlay(t *testing.T) {
	t.Helper()
	if err := goroutines.Supported(); err != nil {
		longtest.Skip(t, "%v", err)
	}
}
