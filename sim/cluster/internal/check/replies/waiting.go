package replies

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: a blocking command does not block past its timeout. The timeout begins when the node
// first executes the command, which a pause, a migration or backpressure may delay. The
// linearizability check verifies that it returns nil only after the full timeout (see
// facts.Operation.MinWait).
//
// Invariant: a node answers every command on a connection that stays open. After each step it must
// state a reason for each reply that it still owes. Those reasons end: the node holds a client or a
// reply only while the cause lasts (Inspector.Check), and a converged node has no uncommitted write
// and holds no writer (the check "rest").

// checkAnswered checks, after a step, that the node has forgotten no client.
func (b *boot) checkAnswered() {
	for client, conn := range b.connections {
		owes := conn != nil && (len(conn.requests) > 0 || conn.quit)
		switch {
		case !owes || conn.draining || b.Delays(core.ClientID(client)):
		case conn.quit:
			b.Failf("quit", "has answered QUIT, but keeps the connection open")
		default:
			r := &conn.requests[0]
			b.Failf("answered", "has not answered %s %q, although its client waits for nothing", r.name(), r.keys)
		}
	}
}

// timeoutSlack allows for the rounding of a timeout to milliseconds.
const timeoutSlack = 2 * time.Millisecond

// checkBlocked checks, after a step, the clients that the node reports as waiting for keys.
func (b *boot) checkBlocked() {
	for client, conn := range b.connections {
		if conn == nil || len(conn.requests) == 0 {
			continue
		}
		r := &conn.requests[0]
		mayBeBlocked := r.executions > 0 && len(r.keys) > 0 && r.spec.Flags.Has(command.Blocking)
		if !mayBeBlocked || !b.WaitsForKeys(core.ClientID(client), conn.answered+1) {
			continue
		}
		if b.ExcusesUnder(spec.BlockedClient, spec.ScriptRuns.If(b.ScriptSuspended())) {
			r.suspected = ""
			continue
		}
		if reason := b.whyOverdue(r); reason != "" {
			b.Failf("blocked client", "keeps a client blocked in %s %q, although %s", r.name(), r.keys, reason)
		}
		if late := b.NextDeadline() - r.executedAt - r.timeout; r.timeout > 0 && late > timeoutSlack {
			b.Failf("waiting", "keeps a client blocked in %s %q until at least %v after its timeout of %v",
				r.name(), r.keys, late, r.timeout)
		}
	}
}

// whyOverdue returns why the node should have answered a blocked command by now, or "".
func (b *boot) whyOverdue(r *request) string {
	misrouted, ready := b.whyMisrouted(r), b.whyReady(r)
	if ready != "" && b.inTransit(r) {
		ready = ""
		r.delayed = true
	}
	switch reason := cmp.Or(misrouted, ready); {
	case reason == "" || b.LacksKeys():
		r.suspected = ""
	case b.NextDeadline() <= b.Clock: // the node has left work for its next step
	case ready != "" && !r.delayed && facts.OwnsStably(b.State(), b.ID(), r.slot):
		return ready
	case reason != r.suspected: // the cause may have arisen after the step has redirected its clients
		r.suspected = reason
	default:
		return reason
	}
	return ""
}

// whyMisrouted returns why a blocked command belongs to another node, or "".
func (b *boot) whyMisrouted(r *request) string {
	own := b.Shard()
	owner, _ := b.State().Owner(r.slot)
	open, isOpen := b.State().OpenSlotOf(r.slot)
	inShard := owner.ID == own.ID || (isOpen && open.Target == own.ID)
	writesAtReplica := own.Primary != b.ID() && r.spec.Flags.Has(command.Write)
	if !inShard || writesAtReplica {
		return "the node no longer serves the slot"
	}
	if isOpen && open.Target == own.ID && own.Primary == b.ID() && !b.Imports(r.slot) {
		return "the node has stopped importing the slot"
	}
	present := func(key string) bool {
		_, found := b.Space().Peek(r.slot, []byte(key))
		return found
	}
	if isOpen && open.Source == own.ID && !slices.ContainsFunc(r.keys, present) {
		return "the slot is migrating and the target has the keys"
	}
	return ""
}

// whyReady returns which key of a blocked command lets it go on, or "".
func (b *boot) whyReady(r *request) string {
	name, waitsOn, slot := r.name(), r.keys, b.dataSlot(r)
	if name == "blmove" || name == "brpoplpush" {
		waitsOn = r.keys[:1]
	}
	for _, key := range waitsOn {
		value, found := b.Space().Peek(slot, []byte(key))
		has := func(kind keyspace.Type) bool { return found && value.Type() == kind }
		var ready bool
		switch {
		case name == "xreadgroup":
			ready = !has(keyspace.Stream)
		case name == "xread":
			ready = r.anyEntry && has(keyspace.Stream) && value.Stream().Len() > 0
		case strings.HasPrefix(name, "bz"):
			ready = has(keyspace.SortedSet)
		default:
			ready = has(keyspace.List)
		}
		if ready && !value.Expired(b.Wall()) {
			return fmt.Sprintf("the key %q is ready", key)
		}
	}
	return ""
}

// inTransit reports whether a command must wait because one of its keys is being transferred, or
// because a migration holds its whole slot until the target has caught up.
func (b *boot) inTransit(r *request) bool {
	slot := b.dataSlot(r)
	if b.Migration().Frozen.Contains(slot) {
		return true
	}
	return slices.ContainsFunc(r.keys, func(key string) bool { return b.Sends(slot, []byte(key)) || b.Blocks(slot, []byte(key), true) })
}
