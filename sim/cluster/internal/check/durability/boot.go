package durability

import (
	"cmp"
	"errors"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: a node sends nothing before its boot record is durable, and never uses a boot number
// twice. Otherwise peers would mistake two boots for one.

// bootRecord tracks whether the record of a boot is durable.
type bootRecord struct {
	*facts.Node
	// position is that of this boot's first record, or 0 before the node has appended it. The log
	// is synced up to durable.
	position, durable uint64
	// hasSent is set once the node has sent a message to a peer.
	hasSent bool
}

// WatchBoots subscribes the checks that are cheap enough for an unchecked run.
func WatchBoots(run *facts.Run) {
	run.Booted.Subscribe(func(n *facts.Node) {
		b := &bootRecord{Node: n}
		n.NodeLogWritten.Subscribe(func(effect *core.Effect) { b.position = cmp.Or(b.position, effect.Position) })
		n.NodeLogSynced.Subscribe(func(position uint64) { b.durable = position })
		n.NodeLogRepaired.Call(func() { b.durable = n.Driver.LastRecord(core.NodeLog) })
		n.Outputs.Subscribe(b.checkOutput)
	})
}

func (b *bootRecord) checkOutput(effect *core.Effect) {
	switch effect.Kind {
	case core.Reply, core.ReplyAndDrain, core.SendStream:
		b.checkDurable(effect.Kind)
	case core.SendDatagram, core.OpenStream:
		b.checkDurable(effect.Kind)
		b.checkNumber()
	case core.Stop:
		refuses := effect.Err != nil && !errors.Is(effect.Err, core.ErrBootReused)
		if refuses && !b.Excuses(spec.SyncedData) {
			b.Failf("refused data", "cannot load its data, and no disk fault explains it: %v", effect.Err)
		}
	}
}

func (b *bootRecord) checkDurable(output core.EffectKind) {
	if b.position == 0 || b.durable < b.position {
		b.Failf("boot record", "sent output (%v) before its boot record was durable", output)
	}
}

// checkNumber checks, at a boot's first message, that its number is new, unless the disk has lost
// synced data.
func (b *bootRecord) checkNumber() {
	if b.hasSent {
		return
	}
	b.hasSent = true
	if b.ID() != b.Run.IDs[b.Index] || b.Excuses(spec.NodeLog) {
		return
	}
	if used := b.Run.UsedBoots[b.Index]; b.Boot() <= used {
		b.Failf("boot number", "sent a message as boot %d after it already used boot %d", b.Boot(), used)
	}
}
