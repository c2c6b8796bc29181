package core

import (
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// Emit reports a change that the caller has already made to the keyspace. It notifies the observer
// and the clients that watch or track the key, and schedules the key's expiry. It neither applies
// nor logs the change, so the change is not replicated and does not survive a restart.
//
// Deprecated: Use [Node.Apply], which also makes the change and logs it.
func (n *Node) Emit(mutation *keyspace.Mutation) {
	if n.observed {
		n.observe(mutation)
	}
	n.notifyChange(mutation)
	if mutation.ExpireAt != 0 {
		n.expiry.next = min(n.expiry.next, n.expiry.cycleAfter(mutation.ExpireAt))
	}
}

// Reigns is the former name of HoldsLease.
//
// Deprecated: Use [Node.HoldsLease].
//
//go:fix inline
func (n *Node) Reigns(now time.Duration) bool { return n.HoldsLease(now) }

// Recalled is the former name of BootRegistered.
//
// Deprecated: Use [Node.BootRegistered].
//
//go:fix inline
func (n *Node) Recalled() bool { return n.BootRegistered() }

// Open is the former name of BootDurable.
//
// Deprecated: Use [Node.BootDurable].
//
//go:fix inline
func (n *Node) Open() bool { return n.BootDurable() }

// Journal is the former name of DataLog.
//
// Deprecated: Use [Node.DataLog].
//
//go:fix inline
func (n *Node) Journal() *shard.Log { return n.DataLog() }

// Settled is the former name of Idle.
//
// Deprecated: Use [Node.Idle].
//
//go:fix inline
func (n *Node) Settled() bool { return n.Idle() }

// FinishesScript is the former name of ScriptSuspended.
//
// Deprecated: Use [Node.ScriptSuspended].
//
//go:fix inline
func (n *Node) FinishesScript() bool { return n.ScriptSuspended() }

// GivesBack is the former name of ReturnsKeys.
//
// Deprecated: Use [Node.ReturnsKeys].
//
//go:fix inline
func (n *Node) GivesBack(slot slots.Slot) bool { return n.ReturnsKeys(slot) }

// HeardAt is the former name of ObservedAddr.
//
// Deprecated: Use [Node.ObservedAddr].
//
//go:fix inline
func (n *Node) HeardAt(id wire.NodeID) (at netip.AddrPort, boot uint64, elsewhere bool) {
	return n.ObservedAddr(id)
}

// CopyOf is the former name of DuplicateOf.
//
// Deprecated: Use [Node.DuplicateOf].
//
//go:fix inline
func (n *Node) CopyOf() (first netip.AddrPort, copied bool) { return n.DuplicateOf() }

// News is the former name of LogEvent.
//
// Deprecated: Use [LogEvent].
//
//go:fix inline
type News = LogEvent

// NewsDetail is the former name of LogField.
//
// Deprecated: Use [LogField].
//
//go:fix inline
type NewsDetail = LogField

// NewsLevel is the former name of LogLevel.
//
// Deprecated: Use [LogLevel].
//
//go:fix inline
type NewsLevel = LogLevel

// NewsEvent is the former name of LogEventKind.
//
// Deprecated: Use [LogEventKind].
//
//go:fix inline
type NewsEvent = LogEventKind

// Tell is the former name of Log.
//
// Deprecated: Use [Log].
//
//go:fix inline
const Tell = Log

// DebugNews is the former name of LogDebug.
//
// Deprecated: Use [LogDebug].
//
//go:fix inline
const DebugNews = LogDebug

// VerboseNews is the former name of LogVerbose.
//
// Deprecated: Use [LogVerbose].
//
//go:fix inline
const VerboseNews = LogVerbose

// NoticeNews is the former name of LogNotice.
//
// Deprecated: Use [LogNotice].
//
//go:fix inline
const NoticeNews = LogNotice

// WarningNews is the former name of LogWarning.
//
// Deprecated: Use [LogWarning].
//
//go:fix inline
const WarningNews = LogWarning

// IgnoresInput reports whether a client that waits for nothing has buffered input, and has executed
// fewer than the given number of commands.
//
// Deprecated: Use [Inspector.Delays], which also covers a reply that was never written.
func (i Inspector) IgnoresInput(client ClientID, commands uint64) bool {
	c := i.node.clients.ByID[client]
	if c == nil || c.Closed {
		return false
	}
	waits := c.Waits() || c.Out.Len() > 0
	return !waits && len(c.Pending) > 0 && c.Ordinal < commands
}
