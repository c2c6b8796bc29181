package process

import (
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Invariant: the work of a step does not grow with the data. Rewrites, full syncs, migrations and
// snapshots all visit their keys with a cursor, so the check counts the keys that cursors visit.

const (
	// maxStepBytes is the most that the copies of one step may cost, before the run's Scale
	// applies. A key costs at least leastKeyCost.
	maxStepBytes, leastKeyCost = 4 << 20, 32
	// maxStepPages allows for small pages, each of which visits at least one key.
	maxStepPages = 12
)

// watchWork checks the work of each step. Several jobs may run in one step, so the bound is only an
// estimate of their sum.
func watchWork(n *facts.Node) {
	if !n.Run.Pinned() {
		return
	}
	limit := uint64(n.Run.Scale.Of(maxStepBytes)/leastKeyCost + maxStepPages)
	var before uint64
	var excused bool
	n.StepBegins.Call(func() {
		before = n.Space().KeysWalked()
		excused = n.Loading() // no client waits
	})
	n.Applies.Subscribe(func(m *facts.Mutation) {
		// A snapshot must first write the keys of a slot that is flushed without notice.
		excused = excused || m.Kind == keyspace.FlushSlot
	})
	n.StepEnds.Call(func() {
		after := n.Space().KeysWalked()
		if after <= before+limit || excused {
			return
		}
		// A migration's page outpaces the writes, up to a size that the Scale does not reduce.
		if len(n.State().Migrations()) == 0 {
			n.Failf("step work", "visited %d keys in one step, more than %d", after-before, limit)
		}
	})
}
