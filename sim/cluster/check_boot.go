package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim"
)

// Invariant: a node sends nothing before its boot record is durable, and never uses a boot number
// twice. Otherwise peers would mistake two boots for one.

// announcement is the record of a node's boot, which must be durable before the node says a word
// under that boot: a crash would otherwise take the number back, and two lives of a node would be
// taken for one.
type announcement struct {
	// opening is the position of the first record of this life, 0 before it is appended; durable is
	// how far the log is synced.
	opening, durable uint64
	// found is the last record that this life began with.
	found uint64
}

// checkAnnounced checks that a node which says something has the right to.
func (d *driver) checkAnnounced(kind core.EffectKind) error {
	switch kind {
	case core.Reply, core.ReplyAndDrain, core.SendDatagram, core.OpenStream, core.SendStream:
	default:
		return nil
	}
	if d.boot.opening == 0 || d.boot.durable < d.boot.opening {
		return fmt.Errorf("%s speaks (%v) before the record of its boot is durable", d.host.Name(), kind)
	}
	return nil
}

// speak checks that a node says nothing to others under the number of an earlier life, unless its
// disk was made to forget that.
func (d *driver) speak() {
	if d.spoke {
		return
	}
	d.spoke = true
	c := d.cluster
	if d.node.ID() != c.ids[d.index] || c.struck(d.index) {
		return
	}
	if boot := d.node.Boot(); boot <= c.spoken[d.index] {
		c.World.Fail(sim.Violation, "boot number", fmt.Sprintf("%s speaks as boot %d, and has spoken as %d", d.host.Name(), boot, c.spoken[d.index]))
	}
	c.spoken[d.index] = d.node.Boot()
}
