package report

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/view"
)

// Milestones derives a run's failovers and migrations from the configurations that nodes apply.
type Milestones struct {
	Run *facts.Run
	// These count as in cluster.Changes.
	Failovers, Migrations, SlotsMoved int

	all []view.Milestone
	// latest is the newest configuration of each cluster.
	latest map[topology.ClusterID]*topology.State
	// begun has the start of each running migration, by its first slot.
	begun map[slots.Slot]time.Duration
	// shards numbers the shards for display, in order of first appearance.
	shards map[topology.ShardID]int
	// firstShards names the first shard with slots that each node has been in, by the node's index.
	firstShards map[int]string
}

// NewMilestones returns the milestones of a run that has not begun.
func NewMilestones(run *facts.Run) *Milestones {
	return &Milestones{
		Run: run, latest: map[topology.ClusterID]*topology.State{}, begun: map[slots.Slot]time.Duration{},
		shards: map[topology.ShardID]int{}, firstShards: map[int]string{},
	}
}

// Observe records what has changed if state is the newest configuration of its cluster.
func (m *Milestones) Observe(state *topology.State) {
	before := m.latest[state.Cluster]
	if before != nil && !state.Stamp().Newer(before.Stamp()) {
		return
	}
	m.latest[state.Cluster] = state
	if before == nil {
		for _, id := range m.Run.IDs {
			if shard, ok := state.ShardOf(id); ok && !state.SlotsOf(shard.ID).Empty() {
				m.ShardName(shard.ID)
			}
		}
		return
	}
	now := m.Run.Now()
	for _, shard := range state.Shards() {
		if old, ok := before.Shard(shard.ID); ok && old.Primary != shard.Primary {
			from, to := m.Run.NameOf(old.Primary), m.Run.NameOf(shard.Primary)
			m.Failovers++
			m.all = append(m.all, view.Milestone{
				Start: now, End: now, Kind: "failover", Label: from + " → " + to,
				Text: fmt.Sprintf("%s replaces %s as the primary of %s", to, from, m.ShardName(shard.ID)),
			})
		}
	}
	running := movesIn(state)
	for _, old := range movesIn(before) {
		if !slices.ContainsFunc(running, func(other move) bool { return other.first == old.first && other.target == old.target }) {
			m.endMove(now, &old, state)
		}
	}
	for i := range running {
		if _, known := m.begun[running[i].first]; !known {
			m.begun[running[i].first] = now
		}
	}
}

// move is a running migration of either kind.
type move struct {
	first          slots.Slot
	set            *slots.Set // nil for a key-by-key migration, which has one slot
	source, target topology.ShardID
}

func movesIn(state *topology.State) (moves []move) {
	migrations := state.Migrations()
	for i := range migrations {
		migration := &migrations[i]
		if first, ok := migration.Slots.Next(0); ok && !ownedBy(state, first, migration.Target) {
			moves = append(moves, move{first, &migration.Slots, migration.Source, migration.Target})
		}
	}
	for _, open := range state.OpenSlots() {
		moves = append(moves, move{open.Slot, nil, open.Source, open.Target})
	}
	return moves
}

func ownedBy(state *topology.State, slot slots.Slot, shard topology.ShardID) bool {
	owner, ok := state.Owner(slot)
	return ok && owner.ID == shard
}

// endMove records a migration that is no longer running in state.
func (m *Milestones) endMove(now time.Duration, ended *move, state *topology.State) {
	count, what, how := 1, fmt.Sprint("slot ", ended.first), "key by key"
	if ended.set != nil {
		count = ended.set.Len()
		how = "atomically"
	}
	if count > 1 {
		what = fmt.Sprint(count, " slots")
	}
	source, target := m.ShardName(ended.source), m.ShardName(ended.target)
	label := what + " → " + target
	text := fmt.Sprintf("%s moved from %s to %s, %s", what, source, target, how)
	if ownedBy(state, ended.first, ended.target) {
		m.Migrations++
		m.SlotsMoved += count
	} else {
		label = what + ", aborted"
		text = fmt.Sprintf("the migration of %s from %s to %s is aborted", what, source, target)
	}
	m.all = append(m.all, view.Milestone{
		Start: m.begun[ended.first], End: now, Kind: "migration", Label: label, Text: text,
	})
	delete(m.begun, ended.first)
}

// ShardName returns a short name for a shard.
func (m *Milestones) ShardName(id topology.ShardID) string {
	if m.shards[id] == 0 {
		m.shards[id] = len(m.shards) + 1
	}
	return fmt.Sprint("shard ", m.shards[id])
}
