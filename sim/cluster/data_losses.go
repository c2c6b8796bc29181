package cluster

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
)

// dataLosses are what is known of the nodes' data logs over their lives, by index of the node.
type dataLosses struct {
	// ledgers are those of the latest life that has loaded its data.
	ledgers []*ledger
	// secured is the last record that the node's disk has to keep: by a sync, by showing it when the log was opened, or since only a process has
	// died.
	secured []uint64
	// unseen are the losses that clients cannot see yet. A node that crashes again before they can still has them.
	unseen [][]unseenLoss
	// doubtful are commands that a crash has undone, if the slot stays: it is going to another node, with all that was there, written down or not.
	doubtful []doubtfulDeed
	// unasked are the slots without an owner that somebody was told to assign while it took the node for dead.
	unasked []slots.Set
	// voided are the keys that nodes had of such slots when they were assigned, until the new owner hears of that.
	voided []string
	// unstaged are, by shard, the slots whose move to it has been given up, and that it has not got since: whatever its nodes have or had of them is void.
	unstaged map[topology.ShardID]slots.Set
}

func newDataLosses(nodes int) dataLosses {
	return dataLosses{ledgers: make([]*ledger, nodes), secured: make([]uint64, nodes), unseen: make([][]unseenLoss, nodes), unasked: make([]slots.Set, nodes),
		unstaged: map[topology.ShardID]slots.Set{}}
}

// promised notes that a sync has ended, with all up to a record. The word of a disk that may lie by then counts for nothing.
func (c *Cluster) promised(d *driver, record uint64) {
	if !c.hit(d.index) {
		c.secured[d.index] = record
	}
}

// outlived notes what the disk must have if only the process of the node's latest life has died: all that was written.
func (c *Cluster) outlived(d *driver) {
	if old := c.nodes[d.index]; old != nil && old.data.log != nil && old.data.failure == nil && old.data.powerLosses == d.data.powerLosses {
		c.promised(d, old.data.log.Last())
	}
}

// checkPromised checks that a data log which was opened has all that its disk had promised to keep. Of a disk that lies only what came
// before is sure, of one that rots or is exchanged nothing.
func (c *Cluster) checkPromised(d *driver, last uint64) error {
	if kept := c.secured[d.index]; last < kept && !c.ruined(d.index) {
		return fmt.Errorf("record %d of the data log of %s was durable, and the log ends with %d, though no fault that could take it has hit the disk", kept, d.host.Name(), last)
	}
	return nil
}

// ruined reports whether a fault has hit a node's disk that can destroy whatever is on it.
func (c *Cluster) ruined(index int) bool {
	name := c.hosts[index].Name()
	return c.hit(index) && slices.ContainsFunc(c.plan.Faults, func(f sim.Fault) bool {
		return (f.Kind == sim.FaultWipe || f.Kind == sim.FaultDiskBitRot) && f.At <= c.World.Now() && slices.Contains(f.Hosts, name)
	})
}

// refusedData is why a node does not start on its data.
type refusedData struct{ error }

// refuse ends a node that cannot read its data. Only a fault that can have destroyed them excuses that.
func (c *Cluster) refuse(d *driver, reason error) {
	if !c.hit(d.index) {
		c.World.Fail(sim.Violation, "refused data", fmt.Sprintf("%s refuses its data, though no fault that could damage them has hit the disk: %v", d.host.Name(), reason))
	}
	c.refusals[d.index] = refusedData{reason}
	d.host.Crash(reason.Error())
}

// loaded checks the data that a node has just loaded: they must be those that it had when the last record of its log was written, whichever that
// is, and it must be one that the disk has promised to keep, or a later one. What clients may have seen of later changes is gone by that, which the
// checker of their history is told; what nobody can have seen never was.
func (c *Cluster) loaded(d *driver) {
	last := d.data.persisted
	if err := c.checkPromised(d, last); err != nil {
		c.World.Fail(sim.Violation, "durable data", err.Error())
		return
	}
	c.promised(d, last)
	before := c.ledgers[d.index]
	if before == nil {
		before = &ledger{trail: trail{stops: []waypoint{{}}}}
	}
	c.ledgers[d.index] = &d.ledger
	d.ledger.before, d.ledger.stops = before, []waypoint{{last, 0}}
	life, kept, base, err := before.match(last, d.ledger.bytes, d.node.Space())
	d.ledger.base = base
	switch {
	case err != nil:
	case life == before && before.wasOff(kept):
		err = c.forget(d, before, d.holds(), d.node.Undecided())
	case life != before || kept < before.committed:
		err = c.forget(d, before, base, slots.Set{})
	default:
		before.committed = kept
	}
	if err != nil {
		c.World.Fail(sim.Violation, "loaded data", fmt.Sprintf("%s starts with record %d of its data log: %v", d.host.Name(), last, err))
		return
	}
	for _, deed := range before.deeds {
		if deed.effects > before.committed {
			c.undone(d, deed)
		}
	}
}

// match finds out how much of its ledgers a node has found again, whose log ends with a record and which has had some effects since: of which
// life, how much of that one, and what that comes to. The error says how its data differ.
func (l *ledger) match(last uint64, since []byte, data *keyspace.Space) (life *ledger, kept int, base contents, err error) {
	err = fmt.Errorf("there has never been such a record")
	if life = l.of(last); life == nil {
		return nil, 0, nil, err
	}
	for _, end := range life.found(last) {
		if base, err = life.replay(end.effects); err != nil {
			return nil, 0, nil, err
		}
		fresh := ledger{base: base, bytes: since}
		if err = fresh.check(data); err == nil {
			return life, end.effects, base, nil
		}
	}
	return nil, 0, nil, err
}

// forget tells the checker of the clients' history what they may have seen and a node does not have any more. Some keys may have changed again since the node has
// loaded them, as by an eviction that the checker knows of: clients see what is there now. Slots that have arrived while the log was off are lost whatever the log
// has of their way: the node voids that, now or when it hears that they are its own.
func (c *Cluster) forget(d *driver, before *ledger, base contents, arrived slots.Set) error {
	seen, err := before.replay(before.committed)
	if err != nil {
		return err
	}
	for _, key := range base.differences(seen) {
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
func (c *Cluster) revert(key string, now contents) {
	args := linearizability.RevertToNothing(key)
	if held := now[key]; held != nil {
		args = linearizability.Revert(key, held.model(), c.sinceEpoch(held.end))
	}
	c.history.own(c.World.Now(), args)
}

// holds returns what the node has now.
func (d *driver) holds() contents {
	now, err := d.ledger.replay(len(d.ledger.bytes))
	if err != nil {
		panic("cluster: " + err.Error())
	}
	return now
}

// unseenLoss is one that clients see only if the node turns out to serve the slot: it is changing hands, or the node has just started and may have
// given it away before.
type unseenLoss struct {
	slot slots.Slot
	key  string
	// by is the life of the node that has deleted the key by itself, up to where effects is in its ledger. It is nil if a crash has taken something.
	by      *driver
	effects int
	// unlogged says that the node may have got the slot while its log was off. Then it deletes what the log has of the slot's way, and has the slot nevertheless.
	unlogged bool
}

// lose notes a loss that clients may see at a node later.
func (c *Cluster) lose(index int, loss unseenLoss) { c.unseen[index] = append(c.unseen[index], loss) }

// showLosses tells the checker of the losses that clients may see from now on, and forgets those that nobody will see, such as what is left of a slot
// that has gone to another node.
func (d *driver) showLosses() {
	c := d.cluster
	unseen := c.unseen[d.index]
	if len(unseen) == 0 || d.data.loading { // nobody sees a part of the keys
		return
	}
	undecided, given := d.node.Undecided(), d.gives()
	if !d.node.Recalled() { // behind a start, a node serves nothing until then
		undecided = undecided.Union(d.mayHaveGiven())
	}
	c.unseen[d.index] = nil
	held := map[*driver]contents{}
	for _, loss := range unseen {
		leaves := loss.by != d && given.Contains(loss.slot) // as it is now
		switch {
		case !leaves && (undecided.Contains(loss.slot) || d.isInDoubt(&loss)):
			c.lose(d.index, loss)
		case !d.mayServe(loss.slot):
			if !d.node.Recalled() { // it may have got the slot before it started, and not know that yet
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

// gives returns the slots that leave the node with all their keys, by an attempt of this start: the next owner begins with what the node has, even if
// the node itself never comes to serve that.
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

// mayHaveGiven returns the slots that an earlier start of the node may have given to others with their keys, for all that the newest configuration says. What the node has
// lost of all others is lost for whoever gets them, even before the node serves anything.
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

// isInDoubt reports whether it is still open which of two nodes has a key that one of them has lost while it was on its way, by a crash or since it has
// deleted the key by itself.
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
	case loss.by.index != d.index: // it was on its way back, to be served here when the slot's way has ended
		return marked && mark.Source == own.ID
	case marked && mark.Target == own.ID && !d.node.Imports(loss.slot):
		return true
	}
	return d.node.Sends(loss.slot, []byte(loss.key))
}

// showDeletion tells the checker that a key is gone which the node had deleted by itself, unless a crash has undone that, or the key was on its way and
// the other node has it.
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

// mayServe reports whether clients may see a node's keys of a slot, now or later: it owns the slot, or gets it, or nobody does and the keys wait for
// an owner.
func (d *driver) mayServe(slot slots.Slot) bool {
	state := d.node.State()
	own, _ := state.ShardOf(d.node.ID())
	owner, assigned := state.Owner(slot)
	mark, marked := state.MarkOf(slot)
	void := d.cluster.unstaged[own.ID]
	return !assigned && !void.Contains(slot) || assigned && owner.ID == own.ID || marked && mark.Target == own.ID
}

// followStaging notes the moves that a decision has given up, and the slots that their targets have got all the same.
func (c *Cluster) followStaging(before, after *topology.State) {
	for _, move := range before.Migrations() {
		if still, _ := after.MigrationNamed(move.Name); !move.Committed {
			c.unstaged[move.Target] = c.unstaged[move.Target].Union(move.Slots.Subtract(still.Slots))
		}
	}
	for _, shard := range after.Shards() {
		if void := c.unstaged[shard.ID]; !void.Empty() {
			for _, mark := range after.Marks() {
				if mark.Target == shard.ID {
					void.Remove(mark.Slot)
				}
			}
			c.unstaged[shard.ID] = void.Subtract(after.SlotsOf(shard.ID))
		}
	}
}

// sinceEpoch returns when a wall clock that is right shows so many Unix milliseconds, in virtual time; 0 for 0.
func (c *Cluster) sinceEpoch(wall int64) time.Duration {
	if wall == 0 {
		return 0
	}
	return time.Duration(wall-c.World.Epoch()) * time.Millisecond
}

// did notes an operation of the node itself that nobody may have seen the result of.
func (d *driver) did(number uint64) { d.deed(deed{effects: len(d.ledger.bytes), ordinal: number}) }

// deed notes by whom the effect was that ends there in the ledger, as long as the node has clients wait for the log.
func (d *driver) deed(done deed) {
	if d.data.policy == FsyncAlways {
		d.ledger.deeds = append(d.ledger.deeds, done)
	}
}

// undo takes back what a crash has undone before anybody could see it.
func (h *History) undo(done deed) {
	if done.log == nil {
		h.ownOperations[done.ordinal].undone = true
		return
	}
	done.log.command(done.ordinal).effective = false
}

// noteData notes how far the node's data log has come with its data.
func (d *driver) noteData() {
	d.ledger.pass(d.data.asked, len(d.ledger.bytes))
	if d.data.policy != FsyncAlways { // nobody waits for the log
		d.ledger.commitEffects(len(d.ledger.bytes))
	}
}

// noteRecord notes before an effect if a record has ended in the midst of the Step: a restart may find the data as they are now.
func (d *driver) noteRecord() {
	if !keepsData(d.data.policy) || d.data.loading || d.data.failure != nil {
		return
	}
	position, ok := d.node.Journal().Whole()
	if stops := d.ledger.stops; ok && position > d.data.asked && (len(stops) == 0 || stops[len(stops)-1].record < position) {
		d.ledger.pass(position, len(d.ledger.bytes))
	}
}

// isUndecided reports whether a slot is changing hands, so that nobody sees the node's keys of it yet.
func (d *driver) isUndecided(slot slots.Slot) bool {
	undecided := d.node.Undecided()
	return undecided.Contains(slot)
}
