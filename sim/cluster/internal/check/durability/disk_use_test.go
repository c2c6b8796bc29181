package durability

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

func TestDiskUseOfTenThousandBytesOfData(t *testing.T) {
	for _, c := range []struct {
		use         facts.DiskUse
		percentage  int64
		check, text string
	}{
		{facts.DiskUse{Used: 30_000, Size: 100_000}, 100, "", ""},
		{facts.DiskUse{Used: 40_000, Size: 100_000}, 100, "disk bound", "exceeds the bound"},
		{facts.DiskUse{Used: 40_000, Size: 100_000}, 0, "", ""},
		{facts.DiskUse{Used: 20_000, Size: 40_000, AtReserve: true}, 100, "full disk", "at its reserve: true"},
		{facts.DiskUse{Used: 20_000, Size: 25_000, AtReserve: true}, 100, "", ""},
	} {
		run := factstest.New(t, 1)
		run.SmallDisks = true
		run.Policy = "everysec"
		start(run)
		n := run.Fakes[0]
		n.Facts.Settings.RewritePercentage = c.percentage
		n.Facts.Settings.RewriteMinSize = 1000
		n.Facts.Settings.DiskReserve = true
		n.Data.Apply(*factstest.Set("key", strings.Repeat("v", 10_000)))
		n.Facts.DiskUsed.Emit(c.use)
		run.Expect(c.check, c.text)
	}
}
