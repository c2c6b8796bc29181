package reshard

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file implements MIGRATE to a server outside the cluster. Like Redis, it sends RESTORE-ASKING
// for each key and deletes the keys that were answered with OK. Commands on those keys wait
// meanwhile. If no answer comes, the client gets IOERR and the key stays, so it may exist on both
// servers. The request shows the keys, so it waits for their commit as a reply does.

type keyCall struct {
	number uint64
	slot   slots.Slot
	keys   [][]byte
	hold   *migration.Hold
	// keepsKeys is set for MIGRATE COPY. leading counts the replies that precede those for keys.
	keepsKeys bool
	leading   int
	answer    func(reply []byte)
	// unsent is the request until the data log is committed up to shows.
	unsent *step.Call
	shows  uint64
	// disowned is set once another node may have served the slot, and so changed the keys.
	disowned bool
	// ended is the outcome, or nil while the call runs.
	ended *callOutcome
}

type callOutcome struct {
	replies [][]byte
	failure step.CallFailure
}

const (
	errMigrateConnecting command.Error = "IOERR error or timeout connecting to the client"
	errMigrateWriting    command.Error = "IOERR error or timeout writing to target instance"
	errMigrateDisowned   command.Error = "IOERR The slot has changed its primary meanwhile, so the keys may be on both servers"
)

// migrateExternal sends keys to a server outside the cluster.
func (r *Resharder) migrateExternal(ctx *command.Context, m *command.KeyMigration) {
	request, leading := ctx.RestoreRequest(m)
	r.lastCall++
	r.calls = append(r.calls, &keyCall{
		number: r.lastCall, slot: ctx.Slot, keys: clients.CloneArguments(m.Keys),
		hold: r.machine.Hold(ctx.Slot, m.Keys), keepsKeys: m.Copy, leading: leading, answer: r.proposer.PromiseAnswer(),
		shows: r.store.Commits.Newest(),
		unsent: &step.Call{
			Number: r.lastCall, Host: string(m.Host), Port: string(m.Port), Request: request,
			Replies: leading + len(m.Keys), Timeout: time.Duration(m.Timeout) * time.Millisecond,
		},
	})
	r.sendCalls()
	r.host.Changed()
	r.dirty.Cluster = true
}

// sendCalls sends the requests whose keys are committed, and ends those whose keys may never be.
func (r *Resharder) sendCalls() {
	for _, c := range r.calls {
		// A data log that has begun again may end below the position.
		shows := min(c.shows, r.store.Commits.Newest())
		switch {
		case c.unsent == nil:
		case c.disowned:
			c.unsent = nil
			c.ended = &callOutcome{failure: step.RequestUnsent}
		case !r.store.Commits.Withholds(shows):
			r.at.Emit(step.Effect{Kind: step.CallServer, Call: c.unsent})
			c.unsent = nil
		}
	}
}

// OnAnswer takes the outcome of a call; see core.ServerAnswered.
func (r *Resharder) OnAnswer(number uint64, replies [][]byte, failure step.CallFailure) {
	for _, c := range r.calls {
		if c.number == number {
			c.ended = &callOutcome{clients.CloneArguments(replies), failure}
		}
	}
}

// disownCalls marks the calls whose slot this node no longer serves.
func (r *Resharder) disownCalls() {
	for _, c := range r.calls {
		if !r.roles.Owned.Contains(c.slot) && !r.roles.Importing.Contains(c.slot) {
			c.disowned = true
		}
	}
}

// finishExternalCalls answers the clients whose calls have ended. It skips frozen slots, whose keys
// must not change, and waits for a suspended script.
func (r *Resharder) finishExternalCalls() {
	if r.scripts.Suspended() {
		return
	}
	for _, c := range slices.Clone(r.calls) {
		if c.ended == nil || r.machine.Frozen.Contains(c.slot) {
			continue
		}
		r.calls = slices.DeleteFunc(r.calls, func(other *keyCall) bool { return other == c })
		err := r.deleteRestored(c)
		r.machine.Release(c.hold)
		r.machine.Advance(r.Clock())
		r.host.Changed()
		c.answer(command.OutcomeReply(err))
	}
}

// deleteRestored deletes the keys that the other server accepted, and returns the first error.
func (r *Resharder) deleteRestored(c *keyCall) (failure error) {
	for i, reply := range c.ended.replies {
		if len(reply) > 0 && reply[0] == '-' {
			failure = cmp.Or(failure, error(command.Error(targetReplied+string(reply[1:]))))
			if i < c.leading {
				return failure // AUTH or SELECT failed, so every RESTORE did too
			}
			continue
		}
		if i < c.leading || c.keepsKeys {
			continue
		}
		if c.disowned {
			return errMigrateDisowned
		}
		mutation := keyspace.Mutation{Kind: keyspace.Delete, Slot: c.slot, Key: c.keys[i-c.leading]}
		if _, here := r.space.Peek(c.slot, mutation.Key); here {
			r.host.Delete(&mutation)
		}
	}
	switch {
	case failure != nil || c.ended.failure == step.NoFailure:
		return failure
	case c.ended.failure == step.HostUnknown:
		return errMigrateConnecting
	case c.ended.failure == step.RequestUnsent:
		return errMigrateWriting
	}
	return ErrMigrateReading
}
