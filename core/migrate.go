package core

import (
	"errors"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/topology"
)

// This file implements MIGRATE, which names its target by client address. Keys for a member of the
// cluster travel over the bus, with a protocol that never loses a key or serves it twice (package
// migration). For any other server, see migrate_external.go.

var migrateSpec = command.Lookup([]byte("migrate"))

const (
	errMigrateCopy      command.Error = "ERR MIGRATE COPY would leave the key at two nodes of one cluster, which could then differ: omit COPY to move the key, or use the COPY command with another name"
	errMigrateSelect    command.Error = "ERR Target instance replied with error: ERR SELECT is not allowed in cluster mode"
	errMigrateImporting command.Error = "ERR The keys of an importing slot can only be returned together, with CLUSTER SETSLOT STABLE"
	errKeyBeingMigrated command.Error = "ERR A MIGRATE of this transaction is moving the key: send the command after EXEC"
	errMigrateReading   command.Error = "IOERR error or timeout reading to target instance"
	targetReplied                     = "ERR Target instance replied with error: "
)

// MigrateKeys implements command.KeyMigrator.
func (n *Node) MigrateKeys(ctx *command.Context, m *command.KeyMigration) {
	member, known := n.memberAt(string(m.Host), string(m.Port))
	if !known {
		n.migrateExternal(ctx, m)
		return
	}
	open, _ := n.State().OpenSlotOf(ctx.Slot)
	target, _ := n.State().Shard(open.Target)
	owner, _ := n.State().PrimaryOf(ctx.Slot)
	switch {
	case m.Database != 0:
		ctx.Reply.Error(errMigrateSelect.Error())
	case n.slots.importing.Contains(ctx.Slot):
		ctx.Reply.Error(errMigrateImporting.Error())
	// the reply that the member would give
	case !n.slots.migrating.Contains(ctx.Slot) || target.Primary != member.ID:
		moved := redirect.Moved{Slot: uint16(ctx.Slot), Endpoint: n.view.EndpointOf(&owner), Port: n.clients.Current.PortFor(&owner)}
		ctx.Reply.Error(targetReplied + moved.Error())
	case m.Copy:
		ctx.Reply.Error(errMigrateCopy.Error())
	default:
		n.transferKeys(open, m)
	}
}

// touchesMigrated reports whether a command may use keys that an earlier MIGRATE of the same
// transaction is moving. Their location is unknown, because only the reply waits for the transfer,
// not the transaction.
func (n *Node) touchesMigrated(q *clients.Queued) bool {
	keys, _ := q.Spec.KeyPositions(q.Args)
	for i := range keys.Count {
		if n.Sends(q.Slot, q.Args[keys.At(i)]) {
			return true
		}
	}
	return keys.Count == 0 && n.clients.Current.MayWrite(q.Spec)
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
func (n *Node) transferKeys(open topology.OpenSlot, m *command.KeyMigration) {
	answer := n.promiseAnswer()
	n.migration.MigrateKeys(n.migrationClock(), open, m.Keys, time.Duration(m.Timeout)*time.Millisecond, func(err error) {
		refusal, isRefusal := errors.AsType[*migration.RefusedError](err)
		switch {
		case isRefusal:
			err = command.Error(targetReplied + refusal.Reason)
		case err == migration.ErrSilent:
			err = errMigrateReading
		case err != nil:
			err = &topology.Refusal{Reason: topology.SlotNotMigrating, Slot: open.Slot}
		}
		answer(command.OutcomeReply(err))
	})
	n.onMigrationChanged()
	n.dirty.Cluster = true
}
