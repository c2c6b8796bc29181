package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/slots"
)

// This file implements MIGRATE to a server outside the cluster. Like Redis, it sends RESTORE-ASKING
// for each key and deletes the keys that were answered with OK. Commands on those keys wait
// meanwhile. If no answer comes, the client gets IOERR and the key stays, so it may exist on both
// servers.

// externalCalls owns the running MIGRATE calls to servers outside the cluster.
type externalCalls struct {
	// last is the number of the latest call.
	last  uint64
	calls []*keyCall
}

type keyCall struct {
	number uint64
	slot   slots.Slot
	keys   [][]byte
	hold   *migration.Hold
	// keepsKeys is set for MIGRATE COPY. leading counts the replies that precede those for keys.
	keepsKeys bool
	leading   int
	answer    func(reply []byte)
	// ended is the outcome, or nil while the call runs.
	ended *ServerAnswered
}

const (
	errMigrateConnecting command.Error = "IOERR error or timeout connecting to the client"
	errMigrateWriting    command.Error = "IOERR error or timeout writing to target instance"
)

// migrateExternal sends keys to a server outside the cluster.
func (n *Node) migrateExternal(ctx *command.Context, m *command.KeyMigration) {
	request, leading := ctx.RestoreRequest(m)
	n.external.last++
	n.external.calls = append(n.external.calls, &keyCall{
		number: n.external.last, slot: ctx.Slot, keys: clients.CloneArguments(m.Keys), hold: n.migration.Hold(ctx.Slot, m.Keys), keepsKeys: m.Copy, leading: leading,
		answer: n.promiseAnswer(),
	})
	n.at.Emit(Effect{Kind: CallServer, Call: &Call{
		Number: n.external.last, Host: string(m.Host), Port: string(m.Port), Request: request, Replies: leading + len(m.Keys),
		Timeout: time.Duration(m.Timeout) * time.Millisecond,
	}})
	n.onMigrationChanged()
	n.dirty.Cluster = true
}

func (x *externalCalls) onAnswer(e *ServerAnswered) {
	for _, c := range x.calls {
		if c.number == e.Number {
			c.ended = &ServerAnswered{Number: e.Number, Replies: clients.CloneArguments(e.Replies), Failure: e.Failure}
		}
	}
}

// finishExternalCalls answers the clients whose calls have ended. It skips frozen slots, whose keys
// must not change.
func (n *Node) finishExternalCalls() {
	for _, c := range slices.Clone(n.external.calls) {
		if c.ended == nil || n.migration.Frozen.Contains(c.slot) {
			continue
		}
		n.external.calls = slices.DeleteFunc(n.external.calls, func(other *keyCall) bool { return other == c })
		err := n.deleteRestored(c)
		n.migration.Release(c.hold)
		n.migration.Advance(n.migrationClock())
		n.onMigrationChanged()
		c.answer(command.OutcomeReply(err))
	}
}

// deleteRestored deletes the keys that the other server accepted, and returns the first error.
func (n *Node) deleteRestored(c *keyCall) (failure error) {
	for i, reply := range c.ended.Replies {
		if len(reply) > 0 && reply[0] == '-' {
			if failure = cmp.Or(failure, error(command.Error(targetReplied+string(reply[1:])))); i < c.leading {
				return failure // AUTH or SELECT failed, so every RESTORE did too
			}
			continue
		}
		if i < c.leading || c.keepsKeys {
			continue
		}
		mutation := keyspace.Mutation{Kind: keyspace.Delete, Slot: c.slot, Key: c.keys[i-c.leading]}
		if _, here := n.space.Peek(c.slot, mutation.Key); here {
			n.applyAs(command.EventDeleted, &mutation)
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
