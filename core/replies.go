package core

import (
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/datalog"
)

// This file decides when a reply may be sent. A command runs at once, but its reply is parked
// (package replies) until every write that it reveals is committed (shard.Commits). A client's
// later replies wait in order after a parked one. A reply depends on
//
//   - its own writes, recorded by Apply,
//   - the last writes to the keys among its arguments, recorded when they are admitted,
//   - all writes, if the command reads any other data. The command's Context records that at the
//     read (BeforeUndeclaredRead).
//
// When a primary is deposed, it cannot learn whether its uncommitted writes survive on the new
// primary. It therefore never sends the replies that wait for replicas, and closes those
// connections, so the clients see an unknown outcome (storeHost.Abandon). The same happens when a
// lost lease times out, and when the shard falls below min-in-sync. Commands that had not run yet
// are redirected with MOVED, and so are blocked clients.

// lastWriteSeen returns the position of the last uncommitted write to any of a command's keys, or
// 0.
func lastWriteSeen(c *clients.Client, log *datalog.Log, spec *command.Spec, args [][]byte) (position uint64) {
	if spec == nil {
		return 0
	}
	if spec == execSpec {
		for i := range c.Queue {
			position = max(position, lastWriteSeen(c, log, c.Queue[i].Spec, c.Queue[i].Args))
		}
		return position
	}
	keys, _ := spec.KeyPositions(args)
	for i := range keys.Count {
		position = max(position, log.LastWrite(args[keys.At(i)]))
	}
	return position
}

// waitForWrite makes the current client's next replies, and the pushes that its command causes,
// wait until all writes so far are committed.
func (n *Node) waitForWrite() {
	n.clients.WaitPosition = n.store.Commits.Newest()
	if n.clients.Current != nil {
		n.clients.Current.Out.Until = n.clients.WaitPosition
	}
}

// waitForKeys makes the client's next replies, and the pushes that its command causes, wait until
// the last writes to the command's keys are committed.
func (n *Node) waitForKeys(c *clients.Client, p *clients.Request) {
	if log := n.store.Log(); c.Out.Until < log.Last() { // otherwise they wait for every write
		c.Out.Until = max(c.Out.Until, lastWriteSeen(c, log, p.Spec, p.Args))
	}
	n.clients.WaitPosition = c.Out.Until
}

// needsCommit predicts whether the reply to a read would wait for a write: an earlier one, or the
// one that makes an expiry final. A node whose data log has failed refuses such a read at once.
func (n *Node) needsCommit(c *clients.Client, p *clients.Request) bool {
	if n.store.Status.Replica() || !n.usesData(c, p) {
		return false
	}
	reads := []clients.Queued{{Spec: p.Spec, Args: p.Args}}
	if p.Spec == execSpec {
		reads = c.Queue
	}
	for _, read := range reads {
		keys, _ := read.Spec.KeyPositions(read.Args)
		lists := listsKeys(read.Spec)
		readsAll := lists || (keys.Count == 0 && read.Spec.UsesData())
		if readsAll && n.store.Commits.Newest() > 0 {
			return true
		}
		if lists && n.space.MayHaveExpired(n.at.Wall) {
			return true
		}
	}
	for key := range c.KeysOf(p) {
		if value, _ := n.space.Peek(p.Slot, key); value.AnyExpired(n.at.Wall) || n.store.Log().LastWrite(key) > 0 {
			return true
		}
	}
	return false
}

// listsKeys reports whether a command returns keys that it does not name.
func listsKeys(spec *command.Spec) bool {
	return spec.Name == "keys" || spec.Name == "scan" || spec.Name == "clusterscan" || spec.Name == "randomkey"
}

// uncommittedAtReplica returns the error for a command that would show data that are not Readable,
// or nil. Routing keeps commands with keys away from such a replica; this covers the others.
func (n *Node) uncommittedAtReplica(spec *command.Spec) error {
	if n.store.Commits.Readable() || !spec.UsesData() || spec.Flags&(command.Admin|command.Write) != 0 {
		return nil
	}
	switch machine := n.store.Replication(); {
	case machine != nil && !machine.Incomplete():
		return primaryDownError(n.settings.ServeStaleData)
	case n.space.Len() == 0 && len(n.space.Libraries()) == 0:
		return nil // a new replica shows nothing
	case machine == nil:
		return primaryDownError(n.settings.ServeStaleData)
	}
	return command.ErrLoading
}

// releaseCommitted sends the replies and published messages that no longer have to wait. It runs
// when the step's event has been handled, because the clients resume and execute commands. Those
// can make more replies sendable, so it repeats.
func (n *Node) releaseCommitted() {
	for n.dirty.Replies {
		n.dirty.Replies = false
		n.clients.ReleaseReplies()
		n.publisher.Release()
		n.store.OnCommitted()
	}
}
