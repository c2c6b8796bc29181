package node

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
)

// A node can read a stream of a peer's earlier boot, or one from before a failover, after a newer
// stream. That takes a pause and a restart at the right times. With Settings.LateFrames the driver
// therefore keeps the last message of each type from each peer, and delivers it again, on a stream
// of its own, soon after that peer has restarted or the configuration has changed.

// lateFrames are the messages that a driver may deliver again.
type lateFrames struct {
	latest []keptFrame
	// due are the messages for the next tokenLate.
	due []keptFrame
	// streams counts the streams that the driver has made up.
	streams uint64
}

type keptFrame struct {
	sender wire.NodeID
	boot   uint64
	stamp  wire.Stamp
	kind   wire.Kind
	// message is the type of the message within its kind.
	message byte
	bytes   []byte
}

// lateStreams is set in the IDs of those streams, to keep them apart from the network's.
const lateStreams = core.InboundStream >> 1

// keepFrame looks at the first message in the bytes of a stream, if they begin with a whole one.
func (d *driver) keepFrame(e *sim.Event) {
	share, now := d.group.settings.LateFrames, d.env.Now()
	if share == 0 || now >= d.env.Chaos || len(e.Data) < wire.Overhead+2 {
		return
	}
	if kind := wire.KindOf(e.Data); kind != wire.KindReplication && kind != wire.KindMigration {
		return
	}
	envelope, size, err := wire.Open(e.Data, maxRepeatedSize)
	if err != nil || size == 0 || len(envelope.Payload) < 2 {
		return
	}
	message := envelope.Payload[0]
	if envelope.Kind == wire.KindReplication {
		if message != 0 {
			return // only whole messages
		}
		message = envelope.Payload[1]
	}
	l, waiting := &d.late, len(d.late.due)
	l.latest = slices.DeleteFunc(l.latest, func(f keptFrame) bool {
		outdated := f.sender == envelope.Sender && (f.boot < envelope.Boot || envelope.Stamp.Newer(f.stamp))
		if outdated &&
			(f.boot < envelope.Boot || d.host.Moments("late frames").At(now+time.Duration(f.message)).Chance(share)) {
			l.due = append(l.due, f)
		}
		return outdated && (f.boot < envelope.Boot || len(l.due) > waiting)
	})
	if waiting == 0 && len(l.due) > 0 {
		d.host.After(100*time.Microsecond<<d.host.Moments("late frames").At(now).IntN(11), tokenLate)
	}
	at := slices.IndexFunc(l.latest, func(f keptFrame) bool {
		return f.sender == envelope.Sender && f.kind == envelope.Kind && f.message == message
	})
	if at < 0 {
		at = len(l.latest)
		l.latest = append(l.latest, keptFrame{})
	}
	bytes := append(l.latest[at].bytes[:0], e.Data[:size]...)
	l.latest[at] = keptFrame{envelope.Sender, envelope.Boot, envelope.Stamp, envelope.Kind, message, bytes}
}

// deliverLate delivers the messages that are due. What the node sends back on their streams is
// lost.
func (d *driver) deliverLate() {
	due := d.late.due
	d.late.due = nil
	d.recordLostFrame()
	for _, f := range due {
		d.late.streams++
		stream := core.InboundStream | lateStreams | core.StreamID(d.late.streams)
		d.step(&core.StreamOpened{Stream: stream, Peer: netip.AddrPortFrom(d.host.Address(), 1)})
		d.step(&core.StreamData{Stream: stream, Bytes: f.bytes})
		d.step(&core.StreamClosed{Stream: stream})
	}
}

// losesSyncFrame reports whether the driver drops a message that belongs to a full sync, or a part
// of a large message (Settings.LostPages). They then take long enough for other events to meet them.
func (d *driver) losesSyncFrame(frame []byte) bool {
	const entries, page = 2, 3
	share, now := d.group.settings.LostPages, d.env.Now()
	if share == 0 || now >= d.env.Chaos || wire.KindOf(frame) != wire.KindReplication {
		return false
	}
	if frame[wire.Overhead] != 0 { // a part, of which a message has many
		return frame[wire.Overhead] == 1 &&
			d.host.Moments("lost pages").At(now+time.Duration(frame[len(frame)-1])).Chance(share/20)
	}
	r := wire.NewReader(frame[wire.Overhead+1:])
	kind, _, _, _, syncID, pages := r.Uint8(), r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()
	inFullSync := kind == page || (kind == entries && syncID > 0 && d.sendsFullSync())
	firstPage := kind == page && syncID == 1 && pages == 0
	if !inFullSync || firstPage {
		return false // the first page of an epoch is mostly that of an empty shard
	}
	return d.host.Moments("lost pages").At(now + time.Duration(pages)).Chance(share)
}

func (d *driver) sendsFullSync() bool {
	return slices.ContainsFunc(d.node.Replication().Members(), func(m replication.Member) bool { return m.Answers && !m.Follows })
}
