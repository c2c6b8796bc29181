package reshard

import (
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// This file finishes a key-by-key migration at its source (CLUSTER SETSLOT NODE).
//
// Meanwhile an operator may abort the import at the target (SETSLOT STABLE), which then returns its
// keys. Only one of the two may succeed, because otherwise the source would serve the returned keys
// while the target owns the slot. The source therefore accepts no keys of a slot that may already
// be the target's:
//
//	no key left ─► assigning ── propose ──► committed: the target owns the slot
//	                 ▲  │           └─────► refused: the slot stays, and keys may come back
//	                 └──┘ outcome unknown: propose again after finishRetry

// deferredAssign is a SETSLOT NODE that waits for mayAssign.
type deferredAssign struct {
	slot   slots.Slot
	target topology.ShardID
	done   membership.Outcome
}

// mayAssign reports whether an empty slot will stay empty, so that the target can have it. A crash
// must not bring its last keys back, because the node would then have the target's copies deleted
// as stale. No suspended script may still create keys, and the configuration must have this boot.
func (r *Resharder) mayAssign(slot slots.Slot) bool {
	return r.machine.Departed(slot) && !r.scripts.Suspended() && r.cluster.BootRegistered()
}

// assignDeferred retries the assignments that waited for mayAssign.
func (r *Resharder) assignDeferred() {
	deferred := r.deferred
	r.deferred = nil
	for _, d := range deferred {
		r.assign(d.slot, d.target, false, d.done)
	}
}

// Assigns reports whether a slot that migrates from this node may already belong to its target.
func (r *Resharder) Assigns(slot slots.Slot) bool { return r.indexOf(slot) >= 0 }

// proposeTransfer proposes that the target owns an open slot, of which this node has no keys.
func (r *Resharder) proposeTransfer(open topology.OpenSlot, done membership.Outcome) {
	source, _ := r.cluster.State().Shard(open.Source)
	target, _ := r.cluster.State().Shard(open.Target)
	_, again := r.begin(open)
	change := topology.TransferSlots{
		Source: source.ID, SourceEpoch: source.Epoch, Target: target.ID, TargetEpoch: target.Epoch, Version: r.cluster.State().Version, Slots: onlySlot(open.Slot),
	}
	err := r.cluster.ProposeOwn(change, func(result topology.Result, err error) {
		if err == nil { // if this proposal was refused, earlier ones will be too
			r.drop(open)
			err = result.Err
		} else {
			r.retryLater(open)
		}
		done(r.cluster.State().Version, err)
	})
	switch {
	case err == nil:
		return
	case again:
		r.retryLater(open)
	default: // the proposal never left this node
		r.drop(open)
	}
	done(0, err)
}
