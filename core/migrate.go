package core

import (
	"errors"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/topology"
)

// This file implements MIGRATE, which names its target by client address. Keys for a member of the
// cluster travel over the bus, with a protocol that never loses a key or serves it twice (package
// migration). For any other server, see migrate_external.go.

var migrateRow = command.Lookup([]byte("migrate"))

const (
	errMigrateCopy    command.Error = "ERR MIGRATE COPY would leave the key at two nodes of one cluster, which could then differ: leave COPY out to move the key, or copy it to another name by COPY"
	errMigrateSelect  command.Error = "ERR Target instance replied with error: ERR SELECT is not allowed in cluster mode"
	errMigrateBack    command.Error = "ERR The keys of a slot that comes here go back together, by CLUSTER SETSLOT STABLE"
	errMigrateFollows command.Error = "ERR A MIGRATE of this transaction is moving the key: send the command behind EXEC"
	errMigrateReading command.Error = "IOERR error or timeout reading to target instance"
	targetReplied                   = "ERR Target instance replied with error: "
)

// MigrateKeys implements command.KeyMigrator.
func (n *Node) MigrateKeys(ctx *command.Context, m *command.KeyMigration) {
	member, known := n.memberAt(string(m.Host), string(m.Port))
	if !known {
		n.callWithKeys(ctx, m)
		return
	}
	mark, _ := n.State().OpenSlotOf(ctx.Slot)
	target, _ := n.State().Shard(mark.Target)
	owner, _ := n.State().PrimaryOf(ctx.Slot)
	switch {
	case m.Database != 0:
		ctx.Reply.Error(errMigrateSelect.Error())
	case n.importing.Contains(ctx.Slot):
		ctx.Reply.Error(errMigrateBack.Error())
	// the reply that the member would give
	case !n.migrating.Contains(ctx.Slot) || target.Primary != member.ID:
		moved := redirect.Moved{Slot: uint16(ctx.Slot), Endpoint: n.view.EndpointOf(&owner), Port: n.portFor(n.current, &owner)}
		ctx.Reply.Error(targetReplied + moved.Error())
	case m.Copy:
		ctx.Reply.Error(errMigrateCopy.Error())
	default:
		n.bring(mark, m)
	}
}

// touchesMigrated reports whether a command may use keys that an earlier MIGRATE of the same
// transaction is moving. Their location is unknown, because only the reply waits for the transfer,
// not the transaction.
func (n *Node) concernsMigrated(q *queuedCommand) bool {
	keys, _ := q.row.KeyPositions(q.args)
	for i := range keys.Count {
		if n.Sends(q.slot, q.args[keys.At(i)]) {
			return true
		}
	}
	return keys.Count == 0 && n.mayWrite(n.current, q.row)
}

// memberAt returns the member whose client address in the configuration is host and port.
func (n *Node) memberAt(host, port string) (topology.Node, bool) {
	number, ok := keyspace.ParseInteger([]byte(port))
	address, _ := netip.ParseAddr(host)
	for _, node := range n.State().Nodes() {
		at, _ := netip.ParseAddr(node.Host)
		sameHost := node.Host == host || node.Hostname != "" && node.Hostname == host || at.IsValid() && at.Unmap() == address.Unmap()
		if ok && sameHost && (number == int64(node.ClientPort) || node.TLSPort != 0 && number == int64(node.TLSPort)) {
			return node, true
		}
	}
	return topology.Node{}, false
}

// transferKeys sends keys to the target of their slot, and answers the client once the target has
// them.
func (n *Node) bring(mark topology.OpenSlot, m *command.KeyMigration) {
	answer := n.promiseAnswer()
	n.migration.Bring(n.migrationClock(), mark, m.Keys, time.Duration(m.Timeout)*time.Millisecond, func(err error) {
		refusal, isRefusal := errors.AsType[*migration.RefusedError](err)
		switch {
		case isRefusal:
			err = command.Error(targetReplied + refusal.Reason)
		case err == migration.ErrSilent:
			err = errMigrateReading
		case err != nil:
			err = &topology.Refusal{Reason: topology.SlotNotMigrating, Slot: mark.Slot}
		}
		answer(command.OutcomeReply(err))
	})
	n.regate()
	n.stirred = true
}

// promiseAnswer holds the current client until the returned function is called with its reply.
func (n *Node) promiseAnswer() (answer func(reply []byte)) {
	c, reply := n.current, n.answerLater()
	c.repliesOwed++
	return func(bytes []byte) {
		c.repliesOwed--
		n.letGo(c)
		reply.Answer(bytes, n.journal.Written())
		n.relaxed = true
	}
}
