package shard

import (
	"github.com/ember-cluster/ember/core/internal/ownership"
	"github.com/ember-cluster/ember/core/internal/slotmap"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// ReplicaReads decides for which slots a replica may answer READONLY clients. A replica may return
// an old value, but it must not report a key as missing only because the key is migrating. Its
// configuration and its data advance independently, so either may be ahead:
//
//   - The configuration is ahead: a slot belongs to the shard, but its keys are not applied yet.
//   - The data are ahead: the primary has deleted keys for a migration that the replica does not
//     know of yet.
//
// In both cases, and while a slot migrates key by key, the replica redirects to its primary.
type ReplicaReads struct {
	replicaSlots

	*member
	space *keyspace.Space
}

// replicaSlots is what a replica has learned since it last was a primary.
type replicaSlots struct {
	// stable are the shard's slots that do not migrate key by key.
	stable slots.Set
	// ended counts each slot's migrations that have ended. A change shows that keys may have left
	// and returned under configurations that the replica has missed.
	ended slotmap.Map[uint64]
	// arriving are the stable slots whose keys the replica may not have applied yet.
	arriving slots.Set
	// arrivedIn is the configuration that last added to arriving.
	arrivedIn wire.Stamp
	// arrivedBy is an entry number that covers their keys, or 0 until the primary has spoken under
	// arrivedIn.
	arrivedBy uint64
	// primaryStamp is the newest configuration under which the primary has sent anything.
	primaryStamp wire.Stamp
	// announcements is the count of Machine.Announcement after the primary's previous message.
	announcements uint64
}

// onConfig is called with each configuration that is applied.
func (r *ReplicaReads) onConfig() {
	state, self := r.cluster.State(), r.cluster.ID()
	own, _ := state.ShardOf(self)
	if own.Primary == self {
		// If it becomes a replica, it may do so after a restart that has lost any of its keys.
		r.replicaSlots = replicaSlots{}
		return
	}
	stable := state.SlotsOf(own.ID)
	for _, open := range state.OpenSlots() {
		stable.Remove(open.Slot)
	}
	ended := endedMigrations(state)
	for _, change := range slotmap.Diff(ended, r.ended) {
		var migrated slots.Set
		migrated.AddRange(change.Range)
		r.stable = r.stable.Subtract(migrated)
	}
	if added := stable.Subtract(r.stable); !added.Empty() {
		r.arriving = r.arriving.Union(added)
		r.arrivedIn = state.Stamp()
		r.arrivedBy = 0
	}
	r.stable = stable
	r.ended = ended
}

// endedMigrations returns the number of copies that each slot has had, without an incoming one.
func endedMigrations(state *topology.State) slotmap.Map[uint64] {
	var counts slotmap.Patch[uint64]
	for r, p := range state.Placements() {
		if p.Latest > 0 && !p.Incoming.Shard.IsZero() {
			p.Latest--
		}
		slotmap.Add(&counts, r, p.Latest)
	}
	return slotmap.With(slotmap.Map[uint64]{}, counts)
}

// onPrimaryMessage is called after the machine has handled a message that the primary sent under
// stamp. If the message came in parts, stamp is that of the last part.
func (r *ReplicaReads) onPrimaryMessage(stamp wire.Stamp, inParts bool) {
	repl := r.machine
	if stamp.Newer(r.primaryStamp) {
		r.primaryStamp = stamp
	}
	announced, announcements := repl.Announcement()
	if r.announcements == announcements {
		return // the commit point that the replica knows may be older than stamp
	}
	r.announcements = announcements
	if inParts {
		return // its commit point is as old as its first part
	}
	// A new or restarted primary announces no commit point until its replicas have answered.
	if r.arrivedIn == (wire.Stamp{}) || r.arrivedIn.Newer(stamp) || !repl.Hears() || announced == 0 {
		return
	}
	if end := max(announced, repl.End().Number); r.arrivedBy == 0 || end < r.arrivedBy {
		r.arrivedBy = end
	}
	// A former primary may have applied other entries with these numbers.
	if repl.Applied().Number >= r.arrivedBy && repl.MatchesUpTo(r.arrivedBy) {
		r.arriving = slots.Set{}
		r.arrivedIn = wire.Stamp{}
	}
}

// Serves reports whether the node is a replica that may answer READONLY clients for a slot.
func (r *ReplicaReads) Serves(slot slots.Slot) bool {
	readable := r.Status.Replica() && readableAtReplica(r.machine, r.settings)
	return readable && r.settled(slot) && ownership.HasHomeCopy(r.cluster.State(), slot, r.space.Labels().At(slot))
}

// readableAtReplica reports whether a replica may show its data. The machine may be nil.
func readableAtReplica(machine *replication.Machine, s *settings.Settings) bool {
	if machine == nil || !machine.Readable() {
		return false
	}
	return s.ServeStaleData || (machine.Hears() && !machine.Behind())
}

// settled reports whether no migration changes the keys of a slot, as far as the replica knows.
func (r *ReplicaReads) settled(slot slots.Slot) bool {
	return r.stable.Contains(slot) && !r.arriving.Contains(slot)
}

// TrustsMisses reports whether a key that is missing on this replica is missing in the cluster.
// That is unknown while the primary has a newer configuration.
func (r *ReplicaReads) TrustsMisses() bool { return !r.primaryStamp.Newer(r.cluster.State().Stamp()) }
