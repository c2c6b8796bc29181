package process

import (
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Invariant: a script sees data that stand still. Until it ends or is aborted, only the script and
// the rest of its transaction change them. A replica therefore applies no entry meanwhile.

// watchScripts checks each mutation that a node makes between the slices of a script.
func watchScripts(n *facts.Node) {
	var script facts.Execution
	var wall int64
	n.Executes.Subscribe(func(e *facts.Execution) {
		if !n.ScriptRuns() {
			script = *e
			wall = n.Wall()
		}
	})
	n.Applies.Subscribe(func(m *facts.Mutation) {
		isOwn := m.Client == script.Client && m.Ordinal == script.Ordinal
		if isOwn || !n.ScriptRuns() {
			return
		}
		// In an open slot, the node deletes an expired key in its own name when the script names it.
		value, _ := n.Space().Peek(m.Slot, m.Key)
		_, isOpen := n.State().OpenSlotOf(m.Slot)
		if wasAbsent := m.Kind == keyspace.Delete && value.Expired(wall); !wasAbsent || !isOpen {
			n.Failf("script isolation", "applied %v in the middle of a script that did not make that mutation", m.Mutation)
		}
	})
}
