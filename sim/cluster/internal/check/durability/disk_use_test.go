package durability

import (
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/shard"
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

func TestDiskUseIsJudgedAgainAfterARewrite(t *testing.T) {
	run := factstest.New(t, 1)
	run.SmallDisks = true
	run.Policy = "everysec"
	start(run)
	n := run.Fakes[0]
	n.Facts.Settings.RewriteMinSize = 1000
	n.Facts.Settings.DiskReserve = true
	uses := func(percentage, bytes int64) {
		n.Facts.Settings.RewritePercentage = percentage
		n.Facts.DiskUsed.Emit(facts.DiskUse{Used: bytes, Size: 100_000})
	}
	uses(0, 40_000)
	uses(100, 40_000)
	for _, kind := range []shard.Kind{shard.KindRewriteBegin, shard.KindRewriteEnd} {
		n.Facts.DataLogWritten.Emit(&core.Effect{Bytes: []byte{byte(kind)}})
	}
	uses(100, 40_000)
	uses(100, 500)
	run.ExpectOK()
	uses(100, 40_000)
	run.Expect("disk bound", "exceeds the bound")
}
