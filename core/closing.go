package core

import (
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/topology"
)

// This file aborts a key-by-key migration at its target (CLUSTER SETSLOT STABLE).
//
// The target stops accepting keys of the slot and proposes to close it. It accepts keys again only
// once it knows the outcome. It repeats the proposal until then, because the slot's new keys are
// unavailable while the source sends clients to a target that refuses them.
//
//	STABLE ─► aborting ── propose ──► committed: the slot is stable
//	 │           ▲  │ └── refused ─► accepts keys again, unless it has returned its keys
//	 │           └──┘ outcome unknown: propose again after finishRetry, through another
//	 │                node if the node log has failed
//	 └─ if it has keys, it first returns them to the source

// abortImport returns the slot's keys to the source, and then proposes to close the slot.
func (n *Node) closeImport(mark topology.OpenSlot, done membership.Outcome) {
	end, _ := n.beginEnd(mark)
	if !end.returned && (n.space.Count(mark.Slot) > 0 || n.migration.Unresolved(mark.Slot)) {
		end.waiting = append(end.waiting, done)
		if !n.migration.Returns(mark.Slot) {
			n.migration.Return(n.migrationClock(), mark, func(err error) { n.keysReturned(mark, err) })
			n.regate()
		}
		return
	}
	own, _ := n.State().ShardOf(n.ID())
	change := topology.CloseImports{Target: own.ID, Epoch: own.Epoch, Boot: n.Boot(), Version: n.State().Version, Slots: onlySlot(mark.Slot)}
	err := n.cluster.ProposeOwn(change, func(result topology.Result, err error) {
		if err == nil && result.Err != nil { // refused, and earlier proposals will be too
			if i := n.markEnds.indexOf(mark.Slot); i >= 0 && !n.ends[i].returned {
				n.dropEnd(mark)
			}
			err = result.Err
		}
		n.endLater(mark)
		done(n.State().Version, err)
	})
	if err != nil {
		n.endLater(mark)
		done(0, err)
	}
}

// keysReturned continues abortImport once the source has accepted or refused the keys.
func (n *Node) keysReturned(mark topology.OpenSlot, err error) {
	i := n.markEnds.indexOf(mark.Slot)
	if i < 0 || n.ends[i].Mark != mark {
		return
	}
	waiting := n.ends[i].waiting
	n.ends[i].waiting, n.ends[i].returned = nil, err == nil
	if err != nil {
		n.dropEnd(mark)
	}
	for _, done := range waiting {
		if err == nil {
			n.closeImport(mark, done)
		} else {
			done(0, err)
		}
	}
}
