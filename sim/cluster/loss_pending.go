package cluster

import (
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// forget tells the checker of the clients' history what they may have seen and a node does not have
// any more. Some keys may have changed again since the node has loaded them, as by an eviction that
// the checker knows of: clients see what is there now. Slots that have arrived while the log was
// off are lost whatever the log has of their way: the node voids that, now or when it hears that
// they are its own.
func (c *Cluster) forget(d *driver, before *ledger, base model.Contents, arrived slots.Set) error {
	seen, err := before.replay(before.committed)
	if err != nil {
		return err
	}
	for _, key := range base.Differences(seen) {
		c.lose(d.index, unseenLoss{slot: slots.Of([]byte(key)), key: key})
	}
	for _, key := range slices.Sorted(maps.Keys(seen)) {
		if slot := slots.Of([]byte(key)); arrived.Contains(slot) {
			c.lose(d.index, unseenLoss{slot: slot, key: key, unlogged: true})
		}
	}
	return nil
}

// revert tells the checker that clients see a key from now on as it is in these contents.
func (c *Cluster) revert(key string, now model.Contents) {
	args := linearizability.RevertToNothing(key)
	if held := now[key]; held != nil {
		args = linearizability.Revert(key, held.Text(), c.sinceEpoch(held.ExpireAt))
	}
	c.history.own(c.World.Now(), args)
}

// holds returns what the node has now.
func (d *driver) holds() model.Contents {
	now, err := d.ledger.replay(len(d.ledger.bytes))
	if err != nil {
		panic("cluster: " + err.Error())
	}
	return now
}

// unseenLoss is one that clients see only if the node turns out to serve the slot: it is changing
// hands, or the node has just started and may have given it away before.
type unseenLoss struct {
	slot slots.Slot
	key  string
	// by is the life of the node that has deleted the key by itself, up to where effects is in its
	// ledger. It is nil if a crash has taken something.
	by      *driver
	effects int
	// unlogged says that the node may have got the slot while its log was off. Then it deletes what
	// the log has of the slot's way, and has the slot nevertheless.
	unlogged bool
}

// lose notes a loss that clients may see at a node later.
func (c *Cluster) lose(index int, loss unseenLoss) {
	c.data.unseen[index] = append(c.data.unseen[index], loss)
}

// showLosses tells the checker of the losses that clients may see from now on, and forgets those
// that nobody will see, such as what is left of a slot that has gone to another node.
func (d *driver) showLosses() {
	c := d.cluster
	unseen := c.data.unseen[d.index]
	if len(unseen) == 0 || d.data.loading { // nobody sees a part of the keys
		return
	}
	undecided, given := d.node.Undecided(), d.gives()
	if !d.node.Recalled() { // behind a start, a node serves nothing until then
		undecided = undecided.Union(d.mayHaveGiven())
	}
	c.data.unseen[d.index] = nil
	held := map[*driver]model.Contents{}
	for _, loss := range unseen {
		leaves := loss.by != d && given.Contains(loss.slot) // as it is now
		switch {
		case !leaves && (undecided.Contains(loss.slot) || d.isInDoubt(&loss)):
			c.lose(d.index, loss)
		case !d.mayServe(loss.slot):
			// it may have got the slot before it started, and not know that yet
			if !d.node.Recalled() {
				c.lose(d.index, loss)
			}
		case loss.by != nil:
			d.showDeletion(&loss)
		default:
			keeper := d
			if partner, _ := d.partner(loss.slot); partner != nil && !d.has(loss.slot, loss.key) && partner.has(loss.slot, loss.key) {
				keeper = partner // which has taken the key
			}
			if held[keeper] == nil {
				held[keeper] = keeper.holds()
			}
			c.revert(loss.key, held[keeper])
		}
	}
}

// gives returns the slots that leave the node with all their keys, by an attempt of this start: the
// next owner begins with what the node has, even if the node itself never comes to serve that.
func (d *driver) gives() (given slots.Set) {
	state := d.node.State()
	own, _ := state.ShardOf(d.node.ID())
	for _, move := range state.Migrations() {
		if move.Source == own.ID && move.SourceBoot == d.node.Boot() && !move.Committed {
			given = given.Union(move.Slots)
		}
	}
	return given
}

// mayHaveGiven returns the slots that an earlier start of the node may have given to others with
// their keys, for all that the newest configuration says. What the node has lost of all others is
// lost for whoever gets them, even before the node serves anything.
func (d *driver) mayHaveGiven() (given slots.Set) {
	state := d.cluster.newest()
	own, _ := state.ShardOf(d.node.ID())
	for _, shard := range state.Shards() {
		if shard.ID != own.ID {
			given = given.Union(state.SlotsOf(shard.ID))
		}
	}
	for _, mark := range state.Marks() {
		given.Add(mark.Slot)
	}
	for _, move := range state.Migrations() {
		given = given.Union(move.Slots)
	}
	return given
}

// isInDoubt reports whether it is still open which of two nodes has a key that one of them has lost
// while it was on its way, by a crash or since it has deleted the key by itself.
func (d *driver) isInDoubt(loss *unseenLoss) bool {
	if loss.by == nil {
		switch partner, isSource := d.partner(loss.slot); {
		case partner == nil:
			return false
		case isSource: // from which the key comes again as long as it is there
			return partner.data.loading || partner.has(loss.slot, loss.key)
		default: // which may have a part or a copy of the key, and is to drop that
			return !d.has(loss.slot, loss.key) &&
				(d.node.Doubts(loss.slot) || partner.data.loading || partner.node.Sends(loss.slot, []byte(loss.key)) || partner.node.GivesBack(loss.slot))
		}
	}
	own, _ := d.node.State().ShardOf(d.node.ID())
	mark, marked := d.node.State().MarkOf(loss.slot)
	switch {
	// it was on its way back, to be served here when the slot's way has ended
	case loss.by.index != d.index:
		return marked && mark.Source == own.ID
	case marked && mark.Target == own.ID && !d.node.Imports(loss.slot):
		return true
	}
	return d.node.Sends(loss.slot, []byte(loss.key))
}

// showDeletion tells the checker that a key is gone which the node had deleted by itself, unless a
// crash has undone that, or the key was on its way and the other node has it.
func (d *driver) showDeletion(loss *unseenLoss) {
	partner, _ := d.partner(loss.slot)
	if d.has(loss.slot, loss.key) || partner != nil && partner.has(loss.slot, loss.key) {
		return
	}
	number := d.cluster.history.own(d.cluster.World.Now(), []string{"DEL", loss.key})
	if loss.by == d { // what an earlier life has done and is found done is on the disk
		d.deed(deed{effects: loss.effects, ordinal: number})
	}
}

// mayServe reports whether clients may see a node's keys of a slot, now or later: it owns the slot,
// or gets it, or nobody does and the keys wait for an owner.
func (d *driver) mayServe(slot slots.Slot) bool {
	state := d.node.State()
	own, _ := state.ShardOf(d.node.ID())
	owner, assigned := state.Owner(slot)
	mark, marked := state.MarkOf(slot)
	void := d.cluster.data.unstaged[own.ID]
	return !assigned && !void.Contains(slot) || assigned && owner.ID == own.ID || marked && mark.Target == own.ID
}

// followStaging notes the moves that a decision has given up, and the slots that their targets have
// got all the same.
func (c *Cluster) followStaging(before, after *topology.State) {
	for _, move := range before.Migrations() {
		if still, _ := after.MigrationNamed(move.Name); !move.Committed {
			c.data.unstaged[move.Target] = c.data.unstaged[move.Target].Union(move.Slots.Subtract(still.Slots))
		}
	}
	for _, shard := range after.Shards() {
		if void := c.data.unstaged[shard.ID]; !void.Empty() {
			for _, mark := range after.Marks() {
				if mark.Target == shard.ID {
					void.Remove(mark.Slot)
				}
			}
			c.data.unstaged[shard.ID] = void.Subtract(after.SlotsOf(shard.ID))
		}
	}
}

// sinceEpoch returns when a wall clock that is right shows so many Unix milliseconds, in virtual
// time; 0 for 0.
func (c *Cluster) sinceEpoch(wall int64) time.Duration {
	if wall == 0 {
		return 0
	}
	return time.Duration(wall-c.World.Epoch()) * time.Millisecond
}

// isUndecided reports whether a slot is changing hands, so that nobody sees the node's keys of it
// yet.
func (d *driver) isUndecided(slot slots.Slot) bool {
	undecided := d.node.Undecided()
	return undecided.Contains(slot)
}

// replaces reports whether an effect shows that nobody will see a loss of the node: the key comes
// here once more, alone or with its slot, from whoever has it, or the slot goes since it is
// another's.
func (d *driver) replaces(effect *keyspace.Effect, ordinal uint64, loss *unseenLoss) bool {
	switch {
	case effect.Slot != loss.slot || effect.Kind == keyspace.Delete || loss.by != nil && loss.by.index != d.index:
		return false
	case effect.Kind == keyspace.FlushSlot:
		return ordinal == 0 && !loss.unlogged && d.node.Recalled()
	case d.node.MovesKeys():
		return string(effect.Key) == loss.key
	}
	return d.isUndecided(effect.Slot)
}
