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
func (n *Node) abortImport(open topology.OpenSlot, done membership.Outcome) {
	attempt, _ := n.finisher.begin(open)
	// Keys without the label of this import are orphans, which the source must not get.
	if !attempt.returned && !n.store.UnusableSlots().Contains(open.Slot) && (n.space.Count(open.Slot) > 0 || n.migration.Unresolved(open.Slot)) {
		attempt.waiting = append(attempt.waiting, done)
		if !n.migration.Returns(open.Slot) {
			n.migration.Return(n.migrationClock(), open, func(err error) { n.keysReturned(open, err) })
			n.onMigrationChanged()
		}
		return
	}
	own, _ := n.State().ShardOf(n.ID())
	change := topology.CloseImports{Target: own.ID, Epoch: own.Epoch, Boot: n.Boot(), Version: n.State().Version, Slots: onlySlot(open.Slot)}
	err := n.cluster.ProposeOwn(change, func(result topology.Result, err error) {
		if err == nil && result.Err != nil { // refused, and earlier proposals will be too
			if i := n.finisher.indexOf(open.Slot); i >= 0 && !n.finisher.attempts[i].returned {
				n.finisher.drop(open)
			}
			err = result.Err
		}
		n.finisher.retryLater(open)
		done(n.State().Version, err)
	})
	if err != nil {
		n.finisher.retryLater(open)
		done(0, err)
	}
}

// keysReturned continues abortImport once the source has accepted or refused the keys.
func (n *Node) keysReturned(open topology.OpenSlot, err error) {
	i := n.finisher.indexOf(open.Slot)
	if i < 0 || n.finisher.attempts[i].OpenSlot != open {
		return
	}
	waiting := n.finisher.attempts[i].waiting
	n.finisher.attempts[i].waiting, n.finisher.attempts[i].returned = nil, err == nil
	if err != nil {
		n.finisher.drop(open)
	}
	for _, done := range waiting {
		if err == nil {
			n.abortImport(open, done)
		} else {
			done(0, err)
		}
	}
}
