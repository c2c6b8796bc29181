package cluster

import (
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
)

// This file adds to the text trace what happens inside a node's step. The pages leave it out,
// because it would add lines to nearly every step.

// traceMarks writes a line for each mark that the node has hit since the last call.
func (d *driver) traceMarks() {
	c := d.cluster
	if c.Config.Trace == nil {
		return
	}
	for m := range marks.Count {
		if c.facts.Marks.Hits(m) != c.tracedMarks.Hits(m) {
			d.host.Tracef("mark: %v", m)
		}
	}
	c.tracedMarks = *c.facts.Marks
}

// traceMutation writes a line for a mutation. The ordinal is that of its command, or 0.
func (d *driver) traceMutation(mutation *keyspace.Mutation, ordinal uint64) {
	switch {
	case d.cluster.Config.Trace == nil:
	case ordinal == 0:
		d.host.Tracef("applies: %.100v", mutation)
	default:
		d.host.Tracef("writes: %.100v", mutation)
	}
}
