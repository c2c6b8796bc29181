package reshard

import (
	"cmp"
	"errors"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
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
func (r *Resharder) abortImport(open topology.OpenSlot, done membership.Outcome) {
	attempt, _ := r.begin(open)
	// The source may learn before this node that the slot is closed, and change its keys.
	r.sessions.Relinquished(func(key string) bool { return slots.Of([]byte(key)) == open.Slot })
	r.host.ImportStopped()
	// Keys without the label of this import are orphans, which the source must not get.
	orphaned := r.store.Copies.Unusable().Contains(open.Slot)
	mayHaveKeys := r.space.Count(open.Slot) > 0 || r.machine.Unresolved(open.Slot)
	if !attempt.returned && !orphaned && mayHaveKeys {
		attempt.waiting = append(attempt.waiting, done)
		if !r.machine.Returns(open.Slot) {
			r.machine.Return(r.Clock(), open, func(err error) { r.keysReturned(open, err) })
			r.host.Changed()
		}
		return
	}
	own, _ := r.cluster.State().ShardOf(r.cluster.ID())
	change := topology.CloseImports{
		Target: own.ID, Epoch: own.Epoch, Boot: r.cluster.Boot(), Version: r.cluster.State().Version,
		Slots: onlySlot(open.Slot),
	}
	proposal := r.numberProposal(attempt)
	err := r.cluster.ProposeOwn(change, func(result topology.Result, err error) {
		switch {
		case !r.isLatest(open, proposal):
		case r.machine.Returns(open.Slot) && !r.Returned(open.Slot):
			// After this proposal a purge began to arrive, and then another abort began to return
			// the slot's keys. The attempt is now that abort's, and keysReturned continues it.
		case err == nil && result.Err != nil && !r.Returned(open.Slot):
			// It was refused, and earlier proposals will be too.
			r.drop(open)
		default:
			r.retryLater(open)
		}
		done(r.cluster.State().Version, cmp.Or(err, result.Err))
	})
	if err != nil {
		r.retryLater(open)
		done(0, err)
	}
}

// keysReturned continues abortImport once the source has accepted or refused the keys.
func (r *Resharder) keysReturned(open topology.OpenSlot, err error) {
	i := r.indexOf(open.Slot)
	if i < 0 || r.attempts[i].OpenSlot != open {
		return
	}
	waiting := r.attempts[i].waiting
	r.attempts[i].waiting = nil
	r.attempts[i].returned = err == nil
	switch {
	case err == nil:
	case r.attempts[i].proposal > 0:
		// An earlier abort found no keys and proposed at once. That proposal may still commit, so
		// the node must not accept keys again.
		r.retryLater(open)
	default:
		r.drop(open)
	}
	for _, done := range waiting {
		if err == nil {
			r.abortImport(open, done)
		} else {
			done(0, returnError(open.Slot, err))
		}
	}
}

// returnError returns the reply to SETSLOT STABLE if the slot's keys could not be returned.
func returnError(slot slots.Slot, err error) error {
	if refusal, ok := errors.AsType[*migration.RefusedError](err); ok {
		return command.Error("ERR The slot's source does not take its keys back: " + refusal.Reason)
	}
	return &topology.Refusal{Reason: topology.SlotNotMigrating, Slot: slot}
}

// Imports reports whether this node accepts keys of a slot after ASKING. It does not until the
// configuration has this boot, because an abort that an earlier boot proposed may still be
// committed.
func (r *Resharder) Imports(slot slots.Slot) bool {
	self, _ := r.cluster.State().Node(r.cluster.ID())
	return r.roles.Importing.Contains(slot) && r.indexOf(slot) < 0 && self.Boot == r.cluster.Boot()
}

// Returned reports whether the source has accepted all keys of an import that is being aborted.
func (r *Resharder) Returned(slot slots.Slot) bool {
	i := r.indexOf(slot)
	return i >= 0 && r.attempts[i].returned
}
