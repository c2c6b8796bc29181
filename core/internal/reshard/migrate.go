package reshard

import (
	"errors"
	"math"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
)

// This file implements MIGRATE, which names its target by client address. Keys for a member of the
// cluster travel over the bus, with a protocol that never loses a key or serves it twice (package
// migration). For any other server, see migrate_external.go.

const (
	errMigrateCopy command.Error = "ERR MIGRATE COPY would leave the key at two nodes of one cluster, " +
		"which could then differ: omit COPY to move the key, or use the COPY command with another name"
	errMigrateSelect    command.Error = "ERR Target instance replied with error: ERR SELECT is not allowed in cluster mode"
	errMigrateImporting command.Error = "ERR The keys of an importing slot can only be returned together, " +
		"with CLUSTER SETSLOT STABLE"
	targetReplied = "ERR Target instance replied with error: "
)

// ErrMigrateReading answers a MIGRATE that has timed out.
const ErrMigrateReading command.Error = "IOERR error or timeout reading to target instance"

// MigrateTimeout returns how long a MIGRATE with these arguments may wait for keys that are in
// transit. The default is Redis's.
func MigrateTimeout(args [][]byte) time.Duration {
	ms, ok := keyspace.ParseInteger(args[5])
	if !ok || ms <= 0 {
		return time.Second
	}
	return time.Duration(min(ms, math.MaxInt32)) * time.Millisecond
}

// MigrateKeys runs MIGRATE.
func (r *Resharder) MigrateKeys(ctx *command.Context, m *command.KeyMigration) {
	member, known := r.memberAt(string(m.Host), string(m.Port))
	if !known || r.space.Standalone() {
		r.migrateExternal(ctx, m)
		return
	}
	open, _ := r.cluster.State().OpenSlotOf(ctx.Slot)
	target, _ := r.cluster.State().Shard(open.Target)
	owner, _ := r.cluster.State().PrimaryOf(ctx.Slot)
	switch {
	case m.Database != 0:
		ctx.Reply.Error(errMigrateSelect.Error())
	case r.roles.Importing.Contains(ctx.Slot):
		ctx.Reply.Error(errMigrateImporting.Error())
	// The member does not import the slot, so in Redis it would answer RESTORE with MOVED.
	case !r.roles.Migrating.Contains(ctx.Slot) || target.Primary != member.ID:
		endpoint, port := r.clients.Current.AddressOf(r.view, &owner)
		moved := redirect.Moved{Slot: uint16(ctx.Slot), Endpoint: endpoint, Port: port}
		ctx.Reply.Error(targetReplied + moved.Error())
	case m.Copy:
		ctx.Reply.Error(errMigrateCopy.Error())
	case r.space.HasExpiring(ctx.Slot) && r.clocks.Refusal(member.ID) != "":
		ctx.Reply.Error("ERR " + r.clocks.Refusal(member.ID))
	default:
		r.transferKeys(open, m)
	}
}

// memberAt returns the member whose client address in the configuration is host and port.
func (r *Resharder) memberAt(host, port string) (topology.Node, bool) {
	number, ok := keyspace.ParseInteger([]byte(port))
	address, _ := netip.ParseAddr(host)
	for _, node := range r.cluster.State().Nodes() {
		// Tools name a node by the address that it gives to clients.
		for _, shown := range []topology.Node{node, node.ForClient(false), node.ForClient(true)} {
			at, _ := netip.ParseAddr(shown.Host)
			sameName := shown.Host == host || (shown.Hostname != "" && shown.Hostname == host)
			sameAddress := at.IsValid() && at.Unmap() == address.Unmap()
			samePort := number == int64(shown.ClientPort) || (shown.TLSPort != 0 && number == int64(shown.TLSPort))
			if ok && (sameName || sameAddress) && samePort {
				return node, true
			}
		}
	}
	return topology.Node{}, false
}

// transferKeys sends keys to the target of their slot, and answers the client once the target has
// them.
func (r *Resharder) transferKeys(open topology.OpenSlot, m *command.KeyMigration) {
	answer := r.proposer.PromiseAnswer()
	r.machine.MigrateKeys(r.Clock(), open, m.Keys, time.Duration(m.Timeout)*time.Millisecond, func(err error) {
		refusal, isRefusal := errors.AsType[*migration.RefusedError](err)
		switch {
		case isRefusal:
			err = command.Error(targetReplied + refusal.Reason)
		case err == migration.ErrSilent:
			err = ErrMigrateReading
		case err != nil:
			err = &topology.Refusal{Reason: topology.SlotNotMigrating, Slot: open.Slot}
		}
		answer(command.OutcomeReply(err))
	})
	r.host.Changed()
	r.dirty.Cluster = true
}
