package node

import (
	"bytes"
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// The nodes run their protocols unchanged, and the drivers make them wait for a transfer:
//
//   - In a full sync, they drop the pages and the replica's answers. The replica thus stays out of
//     the in-sync set, and the primary keeps no backlog for it. When the time is up, the primary
//     begins again and sends the simulated keys.
//   - In a migration, the target's answers do not say that the keys are durable. The source thus
//     goes on serving the slots and forwarding their writes.

// transfers is what one boot knows of the transfers of Settings.Data.
type transfers struct {
	// running are the transfers to this node.
	running []*transfer
	// sync is its latest full sync, or nil. pass is the real one that has followed it, or zero.
	sync *transfer
	pass syncName
	// streams has the bus streams. It is never iterated.
	streams map[core.StreamID]*tappedStream
}

// syncName identifies a full sync of the protocol.
type syncName struct{ epoch, id uint64 }

// tappedStream decodes what the node sends to a peer.
type tappedStream struct {
	tap.Stream
	peer netip.Addr
}

func (d *driver) tapStream(stream core.StreamID, peer netip.Addr) {
	if d.group.settings.Data.Bytes == 0 {
		return
	}
	if d.transfers.streams == nil {
		d.transfers.streams = map[core.StreamID]*tappedStream{}
	}
	d.transfers.streams[stream] = &tappedStream{peer: peer}
}

// holdForTransfer returns the effect that the driver carries out in place of the node's, or nil.
func (d *driver) holdForTransfer(effect *core.Effect) *core.Effect {
	if d.transfers.streams == nil || effect.Kind != core.SendStream {
		return effect
	}
	stream := d.transfers.streams[effect.Stream]
	if stream == nil {
		return effect
	}
	messages := stream.Feed(nil, effect.Bytes)
	peer := slices.IndexFunc(d.env.Hosts, func(h *sim.Host) bool { return h.Address() == stream.peer })
	if len(messages) == 0 || peer < 0 || !d.group.nodes[peer].isUp() {
		return effect
	}
	switch m, other := &messages[0], d.group.nodes[peer]; {
	case m.Kind == tap.Page && other.holdsPage(d, m), m.Kind == tap.State && d.awaitsSyncFrom(other):
		d.recordLostFrame()
		return nil
	case m.Kind == tap.MigrationState && d.holdsMigration(other, m):
		return withoutDurableFlag(effect)
	}
	return effect
}

func (d *driver) awaitsSyncFrom(primary *driver) bool {
	sync := d.transfers.sync
	return sync != nil && !sync.ended && sync.from == primary
}

// holdsPage reports whether a page for this node must wait for a transfer, and begins that.
func (d *driver) holdsPage(primary *driver, page *tap.Message) bool {
	t, name := &d.transfers, syncName{page.Epoch, page.SyncID}
	if d.awaitsSyncFrom(primary) {
		return true
	}
	isComplete := t.sync != nil && t.sync.ended && !t.sync.Abandoned
	if isComplete && t.sync.from == primary && t.pass == (syncName{}) {
		t.pass = name
	}
	bytes := primary.shardBytes()
	wasOutrun := t.sync != nil && t.sync.Length == sim.Never
	if t.pass == name || bytes == 0 || wasOutrun || d.beginsWithData() {
		return false
	}
	t.sync = d.beginTransfer(fullSync, primary, bytes)
	t.pass = syncName{}
	return true
}

// beginsWithData reports whether the node is a replica of the initial configuration that awaits its
// first full sync. That takes no time, because the run begins with the data in place.
func (d *driver) beginsWithData() bool {
	shard, _ := d.node.State().ShardOf(d.node.ID())
	repl := d.node.Replication()
	return d.host.Boots() == 1 && shard.ID == d.env.InitialShards[d.index] && (repl == nil || repl.Applied().Epoch == 0)
}

// holdsMigration reports whether a migration to this node must wait for a transfer, and begins that.
func (d *driver) holdsMigration(source *driver, answer *tap.Message) bool {
	for _, t := range d.group.transfers {
		if t.Kind == migration && t.to == d && t.name == answer.Name && !t.Abandoned {
			return !t.ended
		}
	}
	record, runs := d.node.State().MigrationNamed(answer.Name)
	if runs {
		d.beginTransfer(migration, source, d.group.bytesIn(record.Slots)).name = answer.Name
	}
	return true
}

// withoutDurableFlag returns a target's answer without that flag, which is the lowest of its last byte.
func withoutDurableFlag(effect *core.Effect) *core.Effect {
	envelope, _, _ := wire.Open(effect.Bytes, wire.MaxFrame) // the tap has opened it
	envelope.Payload = bytes.Clone(envelope.Payload)
	envelope.Payload[len(envelope.Payload)-1] &^= 1
	changed := *effect
	changed.Bytes = envelope.Append(nil)
	return &changed
}
