package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// stalling is what clients notice of moves of slots: for a few milliseconds the next command on a slot that changes hands waits.
//
//	at the source    until the configuration says whose the slot is: then it is executed, or redirected. If nothing is decided it is refused, after the node timeout
//	at the target    too, but for no longer than newsPatience: the source may keep the slot
type stalling struct {
	// regated says that the slots on which commands wait have changed since the clients were looked at last.
	regated bool
	// frozen are the slots that were frozen at the last look, and frozenAt is since when it has been just these.
	frozen   slots.Set
	frozenAt time.Duration
}

// migrationHost is the node as package migration sees it.
type migrationHost struct{ node *Node }

// Propose implements migration.Node.
func (h migrationHost) Propose(change topology.Command, settled func(topology.Result, error)) error {
	return h.node.cluster.ProposeOwn(change, settled)
}

// Send implements migration.Node.
func (h migrationHost) Send(to wire.NodeID, payload []byte) {
	if len(h.node.space.Libraries()) > 0 {
		h.node.sendLibraries(to)
	}
	h.node.cluster.Send(to, wire.KindMigration, payload)
}

// Apply implements migration.Node.
func (h migrationHost) Apply(effect *keyspace.Effect) { h.node.Apply(effect) }

// Logged implements migration.Node. Durable ignores appendfsync and replication-ack, because those
// may cost recent writes, but the keys of a migration can be old.
func (h migrationHost) Logged() migration.Positions {
	n, log := h.node, &h.node.journal
	if !log.Takes() {
		return migration.Positions{}
	}
	positions := migration.Positions{Newest: log.Last(), Durable: log.Committed(), Committed: log.Committed()}
	if n.copies != nil && n.copies.Counts() {
		positions.Durable = log.Replicated()
	}
	if log.IsOpen() {
		positions.Durable = min(positions.Durable, n.synced)
		if n.lacksData() {
			positions.Durable = 0
		}
	}
	return positions
}

// Secure implements migration.Node.
func (h migrationHost) Secure() (position uint64) {
	if log := &h.node.journal; log.IsOpen() && h.node.settings.AppendFsync != settings.FsyncAlways {
		h.node.at.Emit(Effect{Kind: Sync, Log: DataLog})
	}
	return h.Logged().Newest
}

// Loading implements migration.Node.
func (h migrationHost) Loading() bool { return h.node.lacksKeys() }

// Imports implements migration.Node.
func (h migrationHost) Imports(slot slots.Slot) bool { return h.node.Imports(slot) }

// Assigns implements migration.Node.
func (h migrationHost) Assigns(slot slots.Slot) bool { return h.node.Assigns(slot) }

// Room implements migration.Node.
func (h migrationHost) Room() error {
	switch {
	case h.node.cluster.Resetting():
		return redirect.ClusterDown
	case h.node.scarce:
		return command.TooFewReplicas()
	}
	if reason := h.node.journal.Failure(); reason != "" {
		return command.LogFailed(reason)
	}
	if !h.node.makeRoom() {
		return command.OutOfMemory()
	}
	return nil
}

// ExpireHidden implements migration.Node.
func (h migrationHost) ExpireHidden() bool { return h.node.expireHidden() }

// errMoversSilent is what becomes of a move in a cluster in which not all members are of a release that knows of moves: such a member takes no notice of the
// question, and would of the decision.
const errMoversSilent command.Error = "ERR Not every node has said that it knows how slots move with their keys: nothing was changed. Are all of this release?"

// firstNovel returns the first command of a client's change that not every release knows, or that leads to such commands: then it is the first of these. The error
// is for when not every member knows it. Without any it is nil.
func firstNovel(change topology.Command) (novel topology.Command, silent error) {
	switch c := change.(type) {
	case topology.BeginMigration:
		c.Slots = onlySlot(0) // which does not matter
		return c, errMoversSilent
	case topology.AddMember:
		return topology.Reconfigure{Shard: c.Shard, Epoch: c.Epoch, Primary: c.Node}, errReplicasSilent
	case topology.Batch:
		for _, one := range c.Commands {
			if novel, silent = firstNovel(one); novel != nil {
				return novel, silent
			}
		}
	}
	return nil, nil
}

func (n *Node) migrationClock() migration.Clock {
	return migration.Clock{Now: n.at.Now, Wall: n.at.Wall, Commands: n.counters.Commands}
}

// followMigrations follows a change of the configuration.
func (n *Node) followMigrations() {
	n.migration.Follow(n.migrationClock(), n.State(), n.ID(), n.Boot())
	n.regate()
	n.followAwaited()
}

// Undecided returns the slots of which this node has keys, and waits to hear from the configuration whether it serves them.
func (n *Node) Undecided() slots.Set { return n.migration.Frozen.Union(n.migration.Staged()) }

// Sends reports whether a key is on its way to another node, which is its owner if it has arrived.
func (n *Node) Sends(slot slots.Slot, key []byte) bool {
	return n.migration.Waits(slot, key, true, false)
}

// Doubts reports whether commands wait that do not find their key of a slot here: the node to which the slot's keys go may be about to drop a copy.
func (n *Node) Doubts(slot slots.Slot) bool { return n.migration.Doubtful.Contains(slot) }

// GivesBack reports whether all keys of a slot go back from here to the source of its way, or are there already, which ends by that.
func (n *Node) GivesBack(slot slots.Slot) bool { return n.migration.Returns(slot) }

// MovesKeys reports whether the effect that an Observer is told of is a part of a key's way between two nodes, and nobody's command.
func (n *Node) MovesKeys() bool { return n.migration.Applying }

// regate follows a change of the slots on which commands wait, and of whether effects are to be forwarded.
func (n *Node) regate() {
	n.space.Hide(n.migration.Staged())
	n.refreshObserved()
	n.noteFreeze()
	n.regated = true
}

// noteFreeze returns until when commands wait for the slots that are frozen.
func (n *Node) noteFreeze() (end time.Duration) {
	if n.frozen != n.migration.Frozen {
		n.frozen, n.frozenAt = n.migration.Frozen, n.at.Now
	}
	return n.frozenAt + n.patience()
}

// refreshObserved follows a change of who is told of effects.
func (n *Node) refreshObserved() {
	n.observed = n.options.Observer != nil || n.migration.Busy() || len(n.exports) > 0 || n.context.Events != nil
	n.refreshDuties()
}

// advanceMigrations does what is due for the moves of slots. What is being loaded may have come by one.
func (n *Node) advanceMigrations() {
	n.migration.Bandwidth, n.migration.Congested = n.settings.MoveBandwidth, n.congested()
	if n.Open() && !n.lacksKeys() && !n.standsStill() && n.migration.Advance(n.migrationClock()) {
		n.regate()
	}
	n.endCalls()
}

func (n *Node) migrationDeadline() time.Duration {
	if !n.Open() || n.lacksKeys() || n.standsStill() {
		return Never
	}
	return n.migration.NextDeadline()
}

// receiveMigration handles a message about a move of slots. The error is a *wire.Error. What comes while the data must stay as they are is sent again.
func (n *Node) receiveMigration(envelope *wire.Envelope) error {
	if n.lacksKeys() || n.standsStill() {
		return nil
	}
	return n.migration.Receive(n.migrationClock(), envelope.Sender, envelope.Boot, envelope.Payload)
}

// gated reports whether there are slots on which commands wait.
func (n *Node) gated() bool {
	return !n.migration.Frozen.Empty() || !n.migration.Awaited.Empty() || n.gatesKeys() || !n.migration.Unsure.Empty()
}

// gatesKeys reports whether there are slots in which commands on some keys wait.
func (n *Node) gatesKeys() bool {
	return !n.migration.HeldKeys.Empty() || !n.migration.Doubtful.Empty()
}

// stalls makes a client wait whose next command is on a slot that changes hands. A command that is only queued waits at EXEC, unless
// it would be sent elsewhere at once.
func (n *Node) stalls(c *client, p *parsed) bool {
	if !n.gated() || p.err != nil || p.row == nil || p.row.Flags.Has(command.PubSub) || !c.session.Admitted(n.users) {
		return false
	}
	slot, keys := p.slot, p.keys
	queued := c.session.Transaction.Open && p.row != execRow
	if p.row == execRow {
		slot, keys = c.queueSlot, c.queueKeys
	}
	end := Never
	until, seeks := time.Duration(0), false
	if keys == oneSlot && n.migration.Unsure.Contains(slot) {
		until, seeks = n.seeksKeys(c, p, slot)
	}
	switch {
	case !queued && n.meetsFreeze(c, p.row, keys, slot):
		if end = n.noteFreeze(); end <= n.at.Now {
			p.refusal, c.hasWaited = redirect.ClusterDown, false // the slots stay frozen
			return false
		}
	case keys == oneSlot && n.gatesKeys() && n.awaitsKeys(c, p, slot, queued):
	case seeks:
		end = until
	case keys == keyless && !queued && n.gatesKeys() && n.mayWrite(c, p.row): // it may be on any slot
	case keys == oneSlot && n.migration.Awaited.Contains(slot) && !c.hasWaited:
		end = n.at.Now + newsPatience
	default:
		c.hasWaited = false
		return false
	}
	n.options.Marks.Hit(marks.CommandStalled)
	n.holdFor(heldByMove, c, end)
	return true
}

// meetsFreeze reports whether a command may be on a slot that is frozen.
func (n *Node) meetsFreeze(c *client, row *command.Row, keys keyState, slot slots.Slot) bool {
	frozen := &n.migration.Frozen
	switch {
	case frozen.Empty():
		return false
	case keys == oneSlot && frozen.Contains(slot), keys == keyless && n.mayWrite(c, row):
		return true
	}
	// The target may have the slot already, and change what this client watches.
	return row == execRow && c.session.Watches(func(key string, _ bool) bool { return frozen.Contains(slots.Of([]byte(key))) })
}

// endStalls lets clients go on: all of them if the slots on which commands wait have changed, else those that have waited long enough. Those that have
// to wait on will.
func (n *Node) endStalls() {
	changed := n.regated
	n.regated = false
	n.releaseTimely(heldByMove, changed)
}

// SlotMigrations implements command.Migrator.
func (n *Node) SlotMigrations() []command.SlotMigration {
	jobs := n.migration.Jobs()
	all := make([]command.SlotMigration, len(jobs))
	for i, job := range jobs {
		all[i] = command.SlotMigration{
			Name: job.Name.String(), Import: job.Import, Slots: job.Slots, Source: job.Source, Target: job.Target,
			Created: job.Created, Updated: job.Updated, Acknowledged: job.Acknowledged, Ended: job.Ended, State: job.State,
			Message: cmp.Or(n.migration.Describe(job), job.Message), LastError: job.Message, Retries: job.Retries, Paused: job.Paused.Milliseconds(),
			Remaining: n.migration.Remaining(job),
		}
	}
	return all
}

// errMovedBefore is the answer to a client that cancels moves of which one is committed.
const errMovedBefore command.Error = "ERR Some of the slots had moved before that could be cancelled"

// CancelSlotMigrations implements command.Migrator. Only the configuration can say whether a move has come to nothing, so the client is answered then.
func (n *Node) CancelSlotMigrations() bool {
	ends := n.migration.Cancel(n.migrationClock())
	if len(ends) == 0 {
		return false
	}
	done := n.promiseReply()
	n.endMigrations(ends, func(ended int, err error) {
		if err == nil && ended < len(ends) {
			err = errMovedBefore
		}
		done(0, err)
	})
	return true
}

// CancelTasks implements command.Migrator.
func (n *Node) CancelTasks(name string) bool {
	ends, cancelled := n.migration.CancelTasks(n.migrationClock(), name), 0
	if len(ends) == 0 {
		return false
	}
	done := n.promiseReplyAs(func(err error) []byte { return command.CountReply(cancelled, err) })
	n.endMigrations(ends, func(ended int, err error) {
		cancelled = ended
		done(0, err)
	})
	return true
}

// endMigrations has moves come to nothing, and tells how many have.
func (n *Node) endMigrations(ends []topology.Command, done func(ended int, err error)) {
	missing, ended := (len(ends)+topology.MaxBatch-1)/topology.MaxBatch, 0
	var failure error
	settle := func(result topology.Result, err error) {
		for _, one := range result.Each {
			if one.Err == nil {
				ended++
			}
		}
		failure = cmp.Or(failure, err)
		if missing--; missing == 0 {
			done(ended, failure)
		}
	}
	for batch := range slices.Chunk(ends, topology.MaxBatch) {
		n.proposeUnless(nil, topology.Batch{Commands: batch}, settle)
	}
}

func (n *Node) checkMigration() error {
	if !n.migration.Staged().Intersect(n.owned).Empty() {
		return fmt.Errorf("core: slots %v are staged and served", n.migration.Staged().Intersect(n.owned))
	}
	return nil
}
