package migration

import (
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Invariant: the promises that a node is ready to make are true, even if nobody asks for them.
//
// The other checks of promises need a command or a message to arrive while the node is mistaken.
// These ask the node after each step (core.Inspector): which records it takes for durable, which
// keys of an open slot it would serve or redirect, and for which slots a replica would answer.

// readiness asks one boot what it would say.
type readiness struct {
	*monitor.Monitor
	cluster *cluster
	// newest has, for each step with a mutation, the end of the data log and the last mutation. An
	// element stays until the node takes its position for durable. All are dropped if era changes.
	newest []loggedWrite
	era    logEra
	// vanished has, for each slot, the key that has disappeared last.
	vanished map[slots.Slot][]byte
	// offset is how much of the ledger vanished covers.
	offset int
	// heardPrimary is set once this boot has received a message from a primary.
	heardPrimary bool
}

type loggedWrite struct {
	position uint64
	write    monitor.WriteTime
}

// logEra identifies a period in which the positions in a data log keep their meaning.
type logEra struct {
	changes, reopenings int
	term                uint64
}

// slotMove is the last entry with which a migration has added keys to a shard's slot, or removed
// them. stamp is the primary's configuration at that time.
type slotMove struct {
	slot    slots.Slot
	arrives bool
	entry   replication.Position
	stamp   topology.Stamp
	// expireAt is the latest expiry time of the keys that have arrived, in Unix milliseconds.
	expireAt int64
}

// arrivalExpiry returns until when the key of a mutation can exist, as far as the mutation says.
func arrivalExpiry(mutation *keyspace.Mutation) int64 {
	if mutation.Kind == keyspace.Set && mutation.ExpireAt > 0 {
		return mutation.ExpireAt
	}
	return math.MaxInt64
}

// recordMove records a mutation that a primary makes for a migration.
func (b *boot) recordMove(mutation *keyspace.Mutation, arrives bool, at monitor.WriteTime) {
	slot := mutation.Slot
	moves, move := b.cluster.moves[b.History], slotMove{slot, arrives, at.Entry, b.State().Stamp(), arrivalExpiry(mutation)}
	i := slices.IndexFunc(moves, func(old slotMove) bool { return old.slot == slot && old.arrives == arrives })
	if i >= 0 {
		move.expireAt = max(move.expireAt, moves[i].expireAt)
		moves[i] = move
	} else {
		b.cluster.moves[b.History] = append(moves, move)
	}
}

// checkReadiness is called after each step, once its records are mirrored.
func (b *readiness) checkReadiness() {
	from := b.offset
	b.offset = b.Ledger.Len()
	if b.Loading() {
		return
	}
	if b.Now.Repl != nil && b.Now.Term == 0 {
		b.newest = nil
		b.checkReadable()
		return
	}
	b.checkDurableRecords()
	if !b.Run.Reconfigures {
		return
	}
	for _, mutation := range b.Ledger.Mutations(from, b.offset) {
		if _, found := b.Space().Peek(mutation.Slot, mutation.Key); !found && len(mutation.Key) > 0 {
			b.vanished[mutation.Slot] = mutation.Key
		}
	}
	if len(b.State().OpenSlots()) > 0 && b.ServesKeys() {
		b.checkOpenSlots(from < b.offset)
	}
}

// checkDurableRecords checks the position up to which a primary would tell the other end of a
// migration that its changes survive a crash and a failover.
func (b *readiness) checkDurableRecords() {
	at := b.Positions()
	if era := (logEra{b.Changes, b.Disk.Reopenings, b.Now.Term}); era != b.era {
		b.newest = nil
		b.era = era
	} else if b.Writes.Last.Count > b.Writes.BeforeStep && at.Newest > 0 {
		b.newest = append(b.newest, loggedWrite{at.Newest, b.Writes.Last})
	}
	log := b.Disk.Log
	if at.Durable > 0 && b.LogOpen() && log.Gaps > b.Disk.LoadedGaps && log.Synced.Record < log.Whole {
		b.Failf("durable keys", "takes record %d for durable, but a restart would ignore it because of a gap",
			at.Durable)
	}
	var last monitor.WriteTime
	for len(b.newest) > 0 && b.newest[0].position <= at.Durable {
		last = b.newest[0].write
		b.newest = b.newest[1:]
	}
	if last.Count > 0 && !b.Durable(last) {
		b.Failf("durable keys", "takes record %d for durable, but %s", at.Durable, b.WhyNotDurable(last))
	}
}

// checkReadable checks the slots for which a replica would answer READONLY clients.
func (b *readiness) checkReadable() {
	now, h := &b.Now, b.History
	if !now.Repl.Readable() || !b.Trusted() {
		return
	}
	if now.Incomplete || !h.Committed(now.Applied) {
		b.Failf("fresh reply", "would serve reads at entry %v, which is not committed, or from incomplete data",
			now.Applied)
	}
	stamp := b.State().Stamp()
	if !b.heardPrimary && now.Applied.Number < h.MustSurvive.Number {
		owned := b.State().SlotsOf(now.Shard.ID)
		if slot, ok := owned.Next(0); ok && b.ServesMisses(slot) {
			b.Failf("replica read",
				"would serve reads at entry %v after a restart, before it has heard from its primary, which has committed %v",
				now.Applied, h.MustSurvive)
		}
	}
	for _, open := range b.State().OpenSlots() {
		if b.ServesMisses(open.Slot) {
			b.Failf("replica read", "would serve reads of slot %d, which is migrating key by key", open.Slot)
		}
	}
	for _, move := range b.cluster.moves[h] {
		applied, known := now.Applied.Number >= move.entry.Number, !move.stamp.Newer(stamp)
		switch {
		case applied == known || move.entry.Epoch == 0 || move.arrives != known || !b.ServesMisses(move.slot):
		case move.arrives && move.expireAt < b.Wall():
			// The replica would report these keys as missing even if it had applied them. Their
			// sender may have let them expire, and closed the slot before their entry was committed.
		case move.arrives && h.Contains(h.MustSurvive, move.entry):
			b.Failf("replica read", "would report keys of slot %d as missing that a migration has brought in entry %v, after its %v",
				move.slot, move.entry, now.Applied)
		case !move.arrives && h.Contains(now.Applied, move.entry):
			b.Failf("replica read", "would report keys of slot %d as missing that left in entry %v, by a migration that it does not know",
				move.slot, move.entry)
		}
	}
}

// checkOpenSlots checks the open slots of which the node is the source or the target.
func (b *readiness) checkOpenSlots(wrote bool) {
	state := b.State()
	own := b.Shard()
	changed := wrote || state != b.Configured ||
		slices.ContainsFunc(b.Received, func(message tap.Message) bool { return message.Kind > tap.Synced })
	for _, open := range state.OpenSlots() {
		if open.Source == own.ID {
			b.checkVanished(open.Slot, b.vanished[open.Slot])
			b.checkVanished(open.Slot, nil) // a flush has the empty key
		}
		if !changed || (open.Source != own.ID && open.Target != own.ID) {
			continue
		}
		switch other := otherEnd(b.Monitor, open); {
		case other == nil || !other.ServesKeys():
		case open.Source == own.ID:
			checkOneServer(b.Monitor, other, open.Slot)
		default:
			checkOneServer(other, b.Monitor, open.Slot)
		}
	}
}

// checkVanished checks that a source neither redirects a key nor gives its slot away while a crash
// or a failover could bring the key back.
func (b *readiness) checkVanished(slot slots.Slot, key []byte) {
	w := b.Writes.Of(slot, string(key))
	if _, found := b.Space().Peek(slot, key); found || w.Count == 0 || b.DurableRemoval(w) {
		return
	}
	if !b.Blocks(slot, key, false) || (!w.Moved && b.Migration().Departed(slot)) {
		b.Failf("durable keys", "would say that the key %q of the open slot %d is gone, but %s",
			key, slot, b.WhyNotDurable(w))
	}
}

// maxProbedKeys is how many of a source's keys checkOneServer tries.
const maxProbedKeys = 16

// checkOneServer checks that a client could not change a key of the source at one end of an open
// slot while the other end has it.
func checkOneServer(source, target *monitor.Monitor, slot slots.Slot) {
	listed := !hasEarlierCopy(target, target.State(), slot)
	for key := range source.Space().Keys(slot, maxProbedKeys) {
		if value, _ := source.Space().Peek(slot, key); value.Expired(source.Wall()) {
			continue
		}
		value, found := target.Space().Peek(slot, key)
		if found && listed && !value.Expired(target.Wall()) && !source.Blocks(slot, key, true) {
			source.Failf("sole copy", "would let a client write the key %q in the open slot %d, but %s has it too",
				key, slot, target.Name)
		}
		if target.Imports(slot) && !target.Migration().Elsewhere(slot, key) && !source.Sends(slot, key) {
			target.Failf("sole copy", "would serve the key %q in the open slot %d, but %s has it",
				key, slot, source.Name)
		}
	}
}
