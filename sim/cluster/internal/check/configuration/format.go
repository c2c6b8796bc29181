package configuration

import (
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// watchFormat checks that a node neither registers its boot, without which it serves no key, nor
// changes a key below topology.LowestServedFormat. The other checks rely on that, because they make
// no exception for the weaker guarantees of those levels.
func watchFormat(run *facts.Run) {
	run.Booted.Subscribe(func(n *facts.Node) {
		forbid := func(action string) {
			if level := n.State().Format(); level < topology.LowestServedFormat {
				n.Failf("old format", "%s at format level %d", action, level)
			}
		}
		n.Reconfigured.Subscribe(func(*topology.State) {
			if n.BootRegistered() {
				forbid("registered its boot")
			}
		})
		n.Applies.Call(func() { forbid("changed a key") })
	})
}
