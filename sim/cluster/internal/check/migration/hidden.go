package migration

import (
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// watchHidden checks that a replica of a migration's target hides the staged keys from the commands
// that name no key, such as SCAN. It looks after each step, so that no client has to ask in time.
func watchHidden(m *monitor.Monitor) {
	m.StepEnds.Subscribe(func(*facts.Step) {
		if len(m.State().Migrations()) == 0 || !m.IsReplica() {
			return
		}
		if repl := m.Replication(); repl == nil || repl.Incomplete() || m.Loading() || m.ScriptSuspended() {
			return // it answers no such command
		}
		shown := m.Space().Occupied().Subtract(m.Space().Hidden())
		for r, label := range m.Space().Labels().In(facts.AllSlots) {
			if slot, ok := shown.Next(r.First); label.State == keyspace.Staged && ok && slot <= r.Last {
				m.Failf("staged keys", "shows its keys in slot %d, whose label is %v", slot, label)
			}
		}
	})
}
