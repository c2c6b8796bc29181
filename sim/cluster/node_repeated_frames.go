package cluster

import (
	"bytes"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/wire"
)

// Replication and migration must tolerate stale copies of their messages, because a sender repeats
// itself on a new stream while the old one may still deliver. That takes a lucky partition, so the
// driver also sends some of these messages a second time, late (Config.RepeatedFrames).

// repeatedFrame is a message that the driver sends again on its stream, with the node's first
// message after the time at.
type repeatedFrame struct {
	stream core.StreamID
	at     time.Duration
	bytes  []byte
}

// maxRepeatedFrames bounds the waiting messages, and maxRepeatedSize the size of each.
const maxRepeatedFrames, maxRepeatedSize = 32, 4 << 10

// migrationRepeats is how much more often messages of migration are repeated, because they are far
// fewer.
const migrationRepeats = 10

// repeatFrames is called after a SendStream effect. It sends the repeated messages that are due,
// and decides whether to repeat this one.
func (d *driver) repeatFrames(effect *core.Effect) {
	rate, now := d.cluster.Config.RepeatedFrames, d.cluster.World.Now()
	if rate == 0 || now >= d.cluster.Config.Chaos {
		return
	}
	d.repeated = slices.DeleteFunc(d.repeated, func(f repeatedFrame) bool {
		stream := d.streams.ofNode(f.stream)
		if stream != 0 && f.at <= now {
			d.bus.SendStream(stream, f.bytes)
		}
		return stream == 0 || f.at <= now
	})
	switch kind := wire.KindOf(effect.Bytes); {
	case kind == wire.KindMigration:
		rate *= migrationRepeats
	case kind != wire.KindReplication || effect.Bytes[wire.Overhead] != 0: // only whole messages
		return
	}
	draw := d.host.Moments("repeated frames").At(now)
	if len(d.repeated) < maxRepeatedFrames && len(effect.Bytes) <= maxRepeatedSize && draw.Chance(rate) {
		d.repeated = append(d.repeated, repeatedFrame{effect.Stream, now + time.Millisecond<<draw.IntN(11), bytes.Clone(effect.Bytes)})
	}
}
