package node

import (
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
)

// A partition stops all protocols at once, and the first that times out usually ends what the
// others were doing. The driver therefore has buggify points of its own, each of which loses the
// messages that a node sends for one protocol:
//
//	2s input operator-1 node-1 FAULT point name=lost-raft amount=1000000ppm for=1s

// PointNames returns the names of the points that a node or its driver asks about.
func PointNames() []string {
	return append(marks.PointNames(), "lost-raft", "lost-raft-stream", "lost-migration", "lost-request", "lost-replication", "stale-input")
}

// lossPoint returns the point that loses a message, or "".
func lossPoint(message []byte) string {
	switch wire.KindOf(message) {
	case wire.KindConsensus, wire.KindAddressed:
		return "lost-raft"
	case wire.KindMigration:
		return "lost-migration"
	case wire.KindSlot:
		return "lost-request"
	case wire.KindReplication:
		const whole, probe, echo = 0, 6, 7
		if len(message) > wire.Overhead && slices.Contains([]byte{whole, probe, echo}, message[wire.Overhead]) {
			return "lost-replication"
		}
	}
	return ""
}

// loses reports whether the driver drops a message instead of sending it.
// The point lost-raft-stream spares raft's datagrams, such as heartbeats.
func (d *driver) loses(effect *core.Effect) bool {
	point := lossPoint(effect.Bytes)
	onRaftStream := point == "lost-raft" && effect.Kind == core.SendStream
	lost := (point != "" && d.host.Point(point)) || (onRaftStream && d.host.Point("lost-raft-stream"))
	if lost {
		d.recordLostFrame()
	}
	return lost
}

// recordLostFrame tells the oracle that the driver drops a message, or delivers an outdated one.
func (d *driver) recordLostFrame() {
	d.env.Facts.Oracle.AddFault(sim.Fault{
		At: d.env.Now(), For: 1, Kind: sim.FaultLoss, Amount: random.Million, Hosts: []string{d.host.Name()},
	})
}
