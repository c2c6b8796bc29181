package node

import (
	"bytes"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/wire"
)

// Replication and migration must tolerate lost messages and stale copies, because a stream may
// break, and a sender repeats itself on a new stream while the old one may still deliver. That
// takes a lucky partition, so the driver also drops some of these messages (Settings.LostFrames) and
// sends some a second time, late (Settings.RepeatedFrames).

// repeatedFrame is a message that the driver sends again on its stream, with the node's first
// message after the time at.
type repeatedFrame struct {
	stream core.StreamID
	at     time.Duration
	bytes  []byte
}

// maxRepeatedFrames bounds the waiting messages, and maxRepeatedSize the size of each.
const maxRepeatedFrames, maxRepeatedSize = 32, 4 << 10

// MigrationRepeats is how much more often messages of migration are repeated or lost, because they
// are far fewer.
const MigrationRepeats = 10

// sendFrame carries out a SendStream effect.
func (d *driver) sendFrame(effect *core.Effect) {
	config, now := &d.group.settings, d.env.Now()
	if d.losesSyncFrame(effect.Bytes) {
		d.recordLostFrame()
		return
	}
	if config.RepeatedFrames+config.LostFrames == 0 || now >= d.env.Chaos {
		d.bus.SendStream(d.streams.ofNode(effect.Stream), effect.Bytes)
		return
	}
	weight, draw := 0, d.host.Moments("repeated frames").At(now)
	switch kind := wire.KindOf(effect.Bytes); {
	case kind == wire.KindMigration:
		weight = MigrationRepeats
	case kind == wire.KindReplication && effect.Bytes[wire.Overhead] == 0: // only whole messages
		weight = 1
	}
	repeats := len(d.repeated) < maxRepeatedFrames && len(effect.Bytes) <= maxRepeatedSize && weight > 0 &&
		draw.Chance(weight*config.RepeatedFrames)
	if repeats {
		d.repeated = append(d.repeated, repeatedFrame{effect.Stream, now + time.Millisecond<<draw.IntN(11), bytes.Clone(effect.Bytes)})
	}
	if weight*config.LostFrames > 0 && draw.Chance(weight*config.LostFrames) {
		d.recordLostFrame()
	} else {
		d.bus.SendStream(d.streams.ofNode(effect.Stream), effect.Bytes)
	}
	d.repeated = slices.DeleteFunc(d.repeated, func(f repeatedFrame) bool {
		stream := d.streams.ofNode(f.stream)
		if stream != 0 && f.at <= now {
			d.bus.SendStream(stream, f.bytes)
		}
		return stream == 0 || f.at <= now
	})
}
