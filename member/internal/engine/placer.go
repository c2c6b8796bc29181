package engine

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/planner"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
)

// A placer groups the members into shards by the planner of Ember's store. Each member asks the
// planner, and does its own part of the answer:
//
//	raft's leader        adds a replica to a shard, makes a spare of one, or forgets a replaced member
//	a shard's primary    moves slots to another shard (handover.go), or hands over to a replica
//
// The leader's proposals apply only to the version for which they were planned.
type placer struct {
	local *local
	// formsWith is Options.Replicas.
	formsWith  int
	outages    planner.Outages
	steadiness planner.Steadiness
	warningLog planner.WarningLog
	// The placer advances when the configuration is no longer seen, and at nextAt.
	seen      *topology.State
	nextAt    time.Duration
	proposing bool
	// leavers are the calls of Leave that wait for the member to become a spare.
	leavers []func(error)
	// refused is the last member that refusesJoin has logged.
	refused topology.NodeID
}

const (
	// maxReplicas is the limit of topology.Policy.
	maxReplicas = 15
	// lostTimeouts is the number of failure timeouts after which a spare replaces a member that is
	// down.
	lostTimeouts = 2
	// spreadDelay is how long two members must have been steady before a handover that spreads the
	// primaries.
	spreadDelay = 5 * time.Second
)

func (pl *placer) deadline() time.Duration {
	switch {
	case pl == nil || pl.local.view == nil:
		return sim.Never
	case pl.seen != pl.local.node.State():
		return pl.local.at.Now
	}
	return pl.nextAt
}

// advance does the work that is due. isServing is set at a primary that serves.
func (pl *placer) advance(isServing bool) {
	if pl == nil || pl.local.at.Now < pl.deadline() {
		return
	}
	l := pl.local
	pl.recordHealth()
	pl.logPolicy()
	pl.seen, pl.nextAt = l.node.State(), l.at.Now+balanceInterval
	if l.at.Now >= pl.warningLog.Deadline() {
		pl.warningLog.Write(&l.at, pl.layout().Risks())
	}
	pl.advanceLeavers()
	if l.node.Consensus().Leader() == l.node.ID() && !pl.proposing {
		pl.repair()
	}
	if own, _ := pl.seen.ShardOf(l.node.ID()); isServing && len(own.Members) > 1 {
		pl.handOver(&own)
	}
}

func (pl *placer) recordHealth() {
	node, now := pl.local.node, pl.local.at.Now
	earlier := pl.outages
	pl.outages = earlier.Updated(now, node.State(), node.Health)
	pl.steadiness = pl.steadiness.Updated(now, spreadDelay, node.State(), node.Health)
	if pl.seen != node.State() || !maps.Equal(pl.outages, earlier) {
		pl.warningLog.Schedule(now)
	}
}

func (pl *placer) condition(id topology.NodeID) planner.Condition {
	l, state := pl.local, pl.local.node.State()
	c := pl.outages.Condition(l.at.Now, lostTimeouts*l.failureTimeout(), id, l.node.Health(id))
	// The planner would count on the state of an in-sync member that has restarted.
	shard, _ := state.ShardOf(id)
	if c.Health == topology.Alive && slices.Contains(shard.InSync, id) && !hasCopy(state, &shard, id) {
		c.Health = topology.Suspected
	}
	c.Pinned = isWeightless(state, id) && len(shard.Members) == 1 && !state.HasCopies(shard.ID)
	return c
}

// layout returns the cluster as the planner should see it. Gateways are draining, so they get no
// state.
func (pl *placer) layout() *planner.Layout {
	state := pl.local.node.State()
	for _, n := range state.Nodes() {
		if weightOf(n) == 0 {
			state, _ = state.Apply(topology.SetDraining(n.ID, true))
		}
	}
	if limit, regroups := pl.shardLimit(); regroups {
		state, _ = state.Apply(topology.SetSetting{Name: shardsSetting, Value: strconv.Itoa(limit)})
	}
	// The hostname has a member's metadata.
	return planner.Options{Volatile: true, PrimariesByMachine: true, NamesByAddress: true}.NewLayout(state, pl.condition)
}

// repair proposes the planner's next change of the shards' members.
func (pl *placer) repair() {
	if setting, isDue := pl.dueSetting(); isDue { // after a failure, the next round tries again
		pl.proposing = pl.local.node.Propose(pl.seen.Guard(setting), func(topology.Result, error) { pl.proposing = false }) == nil
		return
	}
	change := pl.layout().Next()
	if change == nil || change.Command.Kind() == topology.KindBeginMigration {
		return
	}
	pl.proposing = pl.local.node.Propose(pl.seen.Guard(change.Command), func(result topology.Result, err error) {
		pl.proposing = false
		if err == nil && result.Changed {
			pl.local.logger.Info("the shards have changed", "change", change.Text)
		}
	}) == nil
}

// surplus returns to which primary the planner would move slots of this member's shard, and how
// many.
func (pl *placer) surplus(avoided []topology.NodeID) (target topology.Node, count int) {
	state := pl.local.node.State()
	own, _ := state.ShardOf(pl.local.node.ID())
	change := pl.layout().Next()
	if change == nil {
		return target, 0
	}
	move, migrates := change.Command.(topology.BeginMigration)
	to, _ := state.Shard(move.Target)
	if !migrates || move.Source != own.ID || slices.Contains(avoided, to.Primary) {
		return target, 0
	}
	target, _ = state.Node(to.Primary)
	return target, move.Slots.Len()
}

// handOver gives up the role of a primary that is leaving, or whose machine has too many primaries.
func (pl *placer) handOver(own *topology.Shard) {
	l, self := pl.local, pl.local.node.ID()
	if l.leaving > 0 || l.weight == 0 {
		if pl.layout().HandsOver(self) {
			_ = l.duties.Resign("it is leaving") // the next round tries again
		}
		return
	}
	if pl.seen.Migrating() || !pl.isComplete(own) {
		return // a handover would restart a move or a full sync
	}
	// All primaries plan the same handovers, and each makes its own.
	hasWaited := func(id topology.NodeID) bool { return pl.steadiness.HasWaited(l.at.Now, spreadDelay, id) }
	for _, h := range pl.layout().Handovers(hasWaited) {
		if h.Primary == self {
			pl.steadiness.OnChosen(l.at.Now, spreadDelay, h.Successor)
			_ = l.duties.Cede(h.Successor, "the cluster spreads its primaries over the machines") // a later round tries again
		}
	}
}

func (pl *placer) isComplete(shard *topology.Shard) bool {
	return pl.local.liveCopies(shard) > pl.local.replicas
}

// isSpare reports whether no shard has or needs the member.
func (pl *placer) isSpare() bool {
	state := pl.local.node.State()
	own, _ := state.ShardOf(pl.local.node.ID())
	return len(own.Members) == 1 && !state.HasCopies(own.ID)
}

// drain calls done once others have taken the place of this member, which is marked as draining.
func (pl *placer) drain(done func(error)) {
	pl.leavers = append(pl.leavers, done)
	pl.nextAt = pl.local.at.Now
}

func (pl *placer) advanceLeavers() {
	if len(pl.leavers) == 0 {
		return
	}
	draining, staying := pl.seen.Draining(), 0
	for _, n := range pl.seen.Nodes() {
		if weightOf(n) > 0 && !slices.Contains(draining, n.ID) {
			staying++
		}
	}
	var err error
	switch {
	case pl.isSpare():
	case !slices.Contains(draining, pl.local.node.ID()):
		err = errors.New("member: too many members are leaving at once")
	case staying <= pl.local.replicas:
		err = fmt.Errorf("member: a shard needs %d members, and only %d would stay: start another first", pl.local.replicas+1, staying)
	default:
		return
	}
	leavers := pl.leavers
	pl.leavers = nil
	for _, done := range leavers {
		done(err)
	}
}

// remove removes a member that is gone for good. If it had the last copy of its shard's state,
// another member takes its place first, and starts the slots empty.
func (pl *placer) remove(id topology.NodeID, finish func(error)) {
	node, state := pl.local.node, pl.local.node.State()
	done := func(result topology.Result, err error) { finish(outcome(result.Err, err)) }
	shard, _ := state.ShardOf(id)
	if node.Health(id) != topology.Failed {
		finish(fmt.Errorf("member: %v has not failed; call Leave there", id))
		return
	}
	if shard.Primary != id || !state.HasCopies(shard.ID) {
		node.ForgetNode(id, done)
		return
	}
	change, err := pl.replacement(&shard)
	if err != nil {
		finish(err)
		return
	}
	if err := node.Propose(change, func(result topology.Result, err error) {
		if err != nil || result.Err != nil {
			done(result, err)
			return
		}
		node.ForgetNode(id, done)
	}); err != nil {
		finish(outcome(err, nil))
	}
}

// replacement returns the change that gives up a shard's state, and makes a live member or a spare
// its primary.
func (pl *placer) replacement(shard *topology.Shard) (topology.Command, error) {
	state := pl.local.node.State()
	for _, id := range shard.InSync {
		// A live member that has restarted takes over by itself, unless it has lost its data log.
		isOnlyHeir := len(shard.InSync) == 2 && pl.local.node.Health(id) == topology.Alive
		if id != shard.Primary && (hasCopy(state, shard, id) || isDurable(state) && !isOnlyHeir) {
			return nil, fmt.Errorf("member: %v has the shard's state, and takes over if it runs; if it is gone too, remove it first", id)
		}
	}
	// An in-sync member may have the only copy of acknowledged writes, so it comes first, whatever its weight.
	isInSync := func(n topology.Node) bool { return isDurable(state) && slices.Contains(shard.InSync, n.ID) }
	var heirs []topology.Node
	for _, n := range state.Nodes() {
		isFit := pl.local.node.Health(n.ID) == topology.Alive && (weightOf(n) > 0 || isInSync(n))
		if isFit && n.Shard == shard.ID {
			heirs = slices.Insert(heirs, 0, n)
		} else if own, _ := state.Shard(n.Shard); isFit && len(own.Members) == 1 && !state.HasCopies(own.ID) {
			heirs = append(heirs, n)
		}
	}
	if len(heirs) == 0 {
		return nil, errors.New("member: no spare can take the shard's slots; start a member first")
	}
	heir := heirs[max(slices.IndexFunc(heirs, isInSync), 0)]
	own, _ := state.Shard(heir.Shard)
	join := topology.AddMember{Shard: shard.ID, Epoch: shard.Epoch, Node: heir.ID, NodeEpoch: own.Epoch}
	joined, _ := state.Apply(join)
	after, _ := joined.Shard(shard.ID)
	return state.Guard(join, topology.Reconfigure{
		Shard: shard.ID, Epoch: after.Epoch, Revision: after.Revision, Primary: heir.ID, Since: heir.Boot,
		InSync: []topology.InSyncReplica{{Node: heir.ID, Boot: heir.Boot}}, Unclean: true,
	}), nil
}
