package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// Some states of a node last a millisecond, or arise only with a rare setting: a proposal with an
// unknown outcome, a suspended script, a full sync, a transfer in several parts. The episodes in
// this file make one of them last for much of a run, so that the other episodes meet it.

// activate activates a buggify point on all nodes for the whole run.
func activate(e *episode, point string, share int64) {
	e.fault(sim.Fault{Kind: sim.FaultPoint, Hosts: e.config.NodeNames(), Point: point, Amount: share, For: e.options.Duration})
}

func unknownOutcomes(e *episode) {
	activate(e, marks.HastyProposal.String(), e.source.Between(100_000, 500_000))
	activate(e, marks.LostProposal.String(), e.source.Between(20_000, 250_000))
}

// lateInput makes nodes read old messages again, and input of the clients that they have closed.
func lateInput(e *episode) {
	e.config.LateFrames = 10_000 + e.source.IntN(200_000)
	activate(e, "stale-input", random.Million)
}

func lostPages(e *episode) {
	e.config.LostPages = 100_000 + e.source.IntN(400_000)
	e.shrinkThresholds(e.source)
}

func suspendedScripts(e *episode) {
	e.config.Scripts, e.config.ScriptPause = 500_000+e.source.IntN(400_000), e.between(5*time.Millisecond, 40*time.Millisecond)
	e.config.RecordBytes = oneOf(e.source, e.config.RecordBytes, 50, 100)
}

func entriesInParts(e *episode) {
	e.config.RecordBytes = 16 + e.source.IntN(16)
	e.workload.Largest, e.workload.Weights[cluster.FamilyLarge] = 2<<10+1, 30
}

func slowRewrites(e *episode) {
	activate(e, marks.SlowRewrite.String(), e.source.Between(300_000, random.Million))
}

// slowTransfers migrates keys one at a time, and makes some of them expire meanwhile.
func slowTransfers(e *episode) {
	activate(e, marks.SmallPage.String(), random.Million)
	e.shrinkThresholds(e.source)
	e.config.LostFrames = max(e.config.LostFrames, e.source.IntN(15_000))
	scatter(e, 120, func(i int) []string {
		return []string{"SET", fmt.Sprint("s{t0}", i%20), "v", "PX", fmt.Sprint(20 + e.source.IntN(400))}
	})
}
