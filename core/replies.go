package core

import (
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/shard"
)

// This file decides when a reply may be sent. A command runs at once, but its reply is parked
// (package replies) until every write that it reveals is committed: its own, and the last writes to
// the keys that it read. A write is committed when the in-sync replicas have acknowledged it,
// unless replication-ack turns that off, and under appendfsync always when it is also synced. A
// client's later replies wait in order after a parked one.
//
// When a primary is deposed, it cannot learn whether its uncommitted writes survive on the new
// primary. It therefore never sends the replies that wait for replicas, and closes those
// connections, so the clients see an unknown outcome (storeHost.Abandon). The same happens when a
// lost lease times out, and when the shard falls below min-in-sync. Commands that had not run yet
// are redirected with MOVED, and so are blocked clients.

// lastWriteSeen returns the data log position that must be committed before the client may see
// the reply to a command: the last write to any of its keys. A command that uses data but names no
// key depends on every write.
func lastWriteSeen(c *clients.Client, log *shard.Log, spec *command.Spec, args [][]byte) (position uint64) {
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
	if keys.Count == 0 && (spec.Flags&(command.ReadOnly|command.Write) != 0 || clients.InspectsKeys(spec)) {
		return log.Written()
	}
	return position
}

// waitForWrite makes the current client's next replies, and the pushes that its command causes,
// wait until the mutation just logged is committed.
func (n *Node) waitForWrite() {
	n.clients.WaitPosition = n.store.Log().Written()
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

// releaseCommitted sends the replies and published messages that no longer have to wait.
func (n *Node) releaseCommitted() {
	for n.dirty.Replies {
		n.dirty.Replies = false
		n.clients.ReleaseReplies()
		n.publisher.Release()
		n.store.OnCommitted()
	}
}
