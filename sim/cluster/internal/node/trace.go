package node

import (
	"encoding/hex"
	"strings"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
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
	d.host.Tracef("log: %s %s", event.Event.Level(), d.nameNodes(event.String()))
}

// nameNodes replaces the IDs of the run's nodes in a text by the names of their hosts.
func (d *driver) nameNodes(text string) string {
	var id topology.NodeID
	isNotHex := func(r rune) bool { return (r < '0' || r > '9') && (r < 'a' || r > 'f') }
	for word := range strings.FieldsFuncSeq(text, isNotHex) {
		if len(word) != hex.EncodedLen(len(id)) {
			continue
		}
		_, _ = hex.Decode(id[:], []byte(word)) // it has only hexadecimal digits
		if i := d.env.Facts.IndexOf(id); i >= 0 && !id.IsZero() {
			text = strings.ReplaceAll(text, word, d.env.Hosts[i].Name())
		}
	}
	return text
}
