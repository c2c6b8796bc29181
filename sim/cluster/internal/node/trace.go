package node

import (
	"strings"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
)

// This file adds to the text trace what happens inside a node's step. The pages leave it out,
// because it would add lines to nearly every step.

// traceMarks writes a line for each mark that the node has hit since the last call.
func (d *driver) traceMarks() {
	g := d.group
	if !g.settings.Trace {
		return
	}
	for m := range marks.Count {
		if g.env.Facts.Marks.Hits(m) != g.tracedMarks.Hits(m) {
			d.host.Tracef("mark: %v", m)
		}
	}
	g.tracedMarks = *g.env.Facts.Marks
}

// traceMutation writes a line for a mutation. The ordinal is that of its command, or 0.
func (d *driver) traceMutation(mutation *keyspace.Mutation, ordinal uint64) {
	switch {
	case !d.group.settings.Trace:
	case ordinal == 0:
		d.host.Tracef("applies: %.100v", mutation)
	default:
		d.host.Tracef("writes: %.100v", mutation)
	}
}

// traceLog writes a node's log event to the trace, as in production but with host names instead of
// node IDs.
func (d *driver) traceLog(event *core.LogEvent) {
	if !d.host.Tracing() {
		return
	}
	line := event.String()
	for i, id := range d.env.IDs {
		if !id.IsZero() {
			line = strings.ReplaceAll(line, id.String(), d.env.Hosts[i].Name())
		}
	}
	d.host.Tracef("log: %s %s", event.Event.Level(), line)
}
