package report

import (
	"time"

	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/view"
)

// Notes returns the cluster's own part of a story: the nodes' first roles, the heal and the
// milestones.
func Notes(e *env.Env, healed time.Duration, m *Milestones) (notes []view.Step) {
	for i, host := range e.Hosts {
		notes = append(notes, view.Step{To: host.Name(), Text: host.Name() + " " + describeStart(e.Layout, i), Tone: view.Leading})
	}
	notes = append(notes, view.Step{Time: healed, Text: "the world is healed"})
	for _, milestone := range m.all {
		notes = append(notes, view.Step{Time: milestone.End, Text: milestone.Text, Tone: view.Leading})
	}
	return notes
}

// describeStart describes a node's initial role.
func describeStart(l *layout.Layout, index int) string {
	switch node := l.Planned[index]; {
	case node.Empty:
		return "is new"
	case node.Follows > 0:
		return "is a replica of " + layout.NodeName(node.Follows)
	}
	own, _ := l.Initial.ShardOf(l.IDs[index])
	if set := l.Initial.SlotsOf(own.ID); !set.Empty() {
		return "serves slots " + set.String()
	}
	return "serves no slots"
}
