package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/slots"
)

// This file implements MIGRATE to a server outside the cluster. Like Redis, it sends RESTORE-ASKING
// for each key and deletes the keys that were answered with OK. Commands on those keys wait
// meanwhile. If no answer comes, the client gets IOERR and the key stays, so it may exist on both
// servers.

// calling are the calls to other servers that are under way.
type calling struct {
	lastCall uint64
	calls    []*keyCall
}

type keyCall struct {
	number uint64
	slot   slots.Slot
	keys   [][]byte
	hold   *migration.Hold
	// keepsKeys is set for MIGRATE COPY. leading counts the replies that precede those for keys.
	copies  bool
	leading int
	answer  func(reply []byte)
	// ended is the outcome, or nil while the call runs.
	ended *ServerAnswered
}

const (
	errMigrateConnecting command.Error = "IOERR error or timeout connecting to the client"
	errMigrateWriting    command.Error = "IOERR error or timeout writing to target instance"
)

// migrateExternal sends keys to a server outside the cluster.
func (n *Node) callWithKeys(ctx *command.Context, m *command.KeyMigration) {
	request, leading := ctx.RestoreRequest(m)
	n.lastCall++
	n.calls = append(n.calls, &keyCall{
		number: n.lastCall, slot: ctx.Slot, keys: cloneArguments(m.Keys), hold: n.migration.Hold(ctx.Slot, m.Keys), copies: m.Copy, leading: leading,
		answer: n.promiseAnswer(),
	})
	n.at.Emit(Effect{Kind: CallServer, Call: &Call{
		Number: n.lastCall, Host: string(m.Host), Port: string(m.Port), Request: request, Replies: leading + len(m.Keys),
		Timeout: time.Duration(m.Timeout) * time.Millisecond,
	}})
	n.regate()
	n.stirred = true
}

func (n *Node) serverAnswered(e *ServerAnswered) {
	for _, c := range n.calls {
		if c.number == e.Number {
			c.ended = &ServerAnswered{Number: e.Number, Replies: cloneArguments(e.Replies), Failure: e.Failure}
		}
	}
}

// finishExternalCalls answers the clients whose calls have ended. It skips frozen slots, whose keys
// must not change.
func (n *Node) endCalls() {
	for _, c := range slices.Clone(n.calls) {
		if c.ended == nil || n.migration.Frozen.Contains(c.slot) {
			continue
		}
		n.calls = slices.DeleteFunc(n.calls, func(other *keyCall) bool { return other == c })
		err := n.takeReplies(c)
		n.migration.Release(c.hold)
		n.migration.Advance(n.migrationClock())
		n.regate()
		c.answer(command.OutcomeReply(err))
	}
}

// deleteRestored deletes the keys that the other server accepted, and returns the first error.
func (n *Node) takeReplies(c *keyCall) (failure error) {
	for i, reply := range c.ended.Replies {
		if len(reply) > 0 && reply[0] == '-' {
			if failure = cmp.Or(failure, error(command.Error(targetReplied+string(reply[1:])))); i < c.leading {
				return failure // AUTH or SELECT failed, so every RESTORE did too
			}
			continue
		}
		if i < c.leading || c.copies {
			continue
		}
		effect := keyspace.Mutation{Kind: keyspace.Delete, Slot: c.slot, Key: c.keys[i-c.leading]}
		if _, here := n.space.Peek(c.slot, effect.Key); here {
			n.applyAs(command.EventDeleted, &effect)
		}
	}
	switch {
	case failure != nil || c.ended.Failure == NoFailure:
		return failure
	case c.ended.Failure == HostUnknown:
		return errMigrateConnecting
	case c.ended.Failure == RequestUnsent:
		return errMigrateWriting
	}
	return errMigrateReading
}
