package report

import (
	"time"

	"github.com/ember-cluster/ember/internal/story"
	"github.com/ember-cluster/ember/internal/story/timeline"
	"github.com/ember-cluster/ember/sim/cluster/internal/env"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// Notes returns the cluster's own part of a story: the nodes' first roles, the heal and the
// milestones.
func Notes(e *env.Env, healed time.Duration, m *Milestones) (notes []story.Note) {
	for i, host := range e.Hosts {
		notes = append(notes, story.Note{To: host.Name(), Text: host.Name() + " " + describeStart(e.Layout, i), Link: timeline.Direct})
	}
	notes = append(notes, story.Note{At: healed, Text: "the world is healed", Link: timeline.Indirect})
	for _, milestone := range m.all {
		notes = append(notes, story.Note{At: milestone.End, Text: milestone.Text, Link: timeline.Direct})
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
