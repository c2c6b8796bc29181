package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: a node sends nothing before its boot record is durable, and never uses a boot number
// twice. Otherwise peers would mistake two boots for one.

// bootRecord tracks whether the record of the current boot is durable.
type bootRecord struct {
	// position is that of this boot's first record, or 0 before the node has appended it. The log
	// is synced up to durable.
	position, durable uint64
	// recovered is the position of the last record that the node found at startup.
	recovered uint64
}

// checkBootDurable checks that the boot record is durable if the effect sends anything.
func (d *driver) checkBootDurable(kind core.EffectKind) error {
	switch kind {
	case core.Reply, core.ReplyAndDrain, core.SendDatagram, core.OpenStream, core.SendStream:
	default:
		return nil
	}
	if d.boot.position == 0 || d.boot.durable < d.boot.position {
		return fmt.Errorf("%s sent output (%v) before its boot record was durable", d.host.Name(), kind)
	}
	return nil
}

// checkBootNumber checks, at a boot's first message, that its number is new, unless the disk has
// lost synced data.
func (d *driver) checkBootNumber() {
	if d.hasSent {
		return
	}
	d.hasSent = true
	c := d.cluster
	if d.node.ID() != c.ids[d.index] || d.excuses(spec.NodeLog) {
		return
	}
	if boot := d.node.Boot(); boot <= c.usedBoots[d.index] {
		c.World.Fail(sim.Violation, "boot number", fmt.Sprintf("%s sent a message as boot %d after it already used boot %d",
			d.host.Name(), boot, c.usedBoots[d.index]))
	}
	c.usedBoots[d.index] = d.node.Boot()
}
