package topology

import (
	"slices"

	"github.com/ember-cluster/ember/core/internal/slotmap"
	"github.com/ember-cluster/ember/core/slots"
)

// Apply returns the configuration that results from a command. It is pure: the same state and
// command give the same result on every node. If the command is refused or changes nothing, Apply
// returns s itself.
func (s *State) Apply(c Command) (*State, Result) {
	if batch, ok := c.(Batch); ok {
		return s.applyBatch(batch)
	}
	return s.applyOne(c)
}

func (s *State) applyOne(c Command) (*State, Result) {
	next, refusal := c.apply(s)
	if refusal != nil {
		return s, Result{Err: refusal}
	}
	if next == s {
		return s, Result{}
	}
	next.Version = s.Version + 1
	next.index()
	switch c.(type) {
	case Join, AddSlots:
		next = next.withOneShard()
	}
	return next, Result{Changed: true}
}

// applyBatch applies the commands in order. The batch's own result reports whether any command
// changed the state. It has an error only if a command of a guarded batch is refused.
func (s *State) applyBatch(batch Batch) (*State, Result) {
	before, result := s, Result{Each: make([]Result, len(batch.Commands))}
	for i, c := range batch.Commands {
		s, result.Each[i] = s.applyOne(c)
		if err := result.Each[i].Err; err != nil && batch.Guarded() {
			return before, Result{Err: err}
		}
		result.Changed = result.Changed || result.Each[i].Changed
	}
	return s, result
}

// apply refuses a nested batch. State.Apply handles a top-level one.
func (Batch) apply(*State) (*State, *Refusal) { return nil, &Refusal{Reason: NestedBatch} }

// copy returns a shallow copy of s. To change a slice or table in it, replace it with a new one.
func (s *State) copy() *State {
	next := *s
	next.sections = nil
	return &next
}

// expectShard returns the index of a shard, or a refusal unless it exists and has the given epoch.
func (s *State) expectShard(id ShardID, epoch uint64) (int, *Refusal) {
	i, ok := s.shardIndex(id)
	if !ok {
		return 0, &Refusal{Reason: UnknownShard, Shard: id}
	}
	if actual := s.shards[i].Epoch; actual != epoch {
		return 0, &Refusal{Reason: StaleEpoch, Shard: id, Expected: epoch, Actual: actual}
	}
	return i, nil
}

// expectNode returns the index of a node, or a refusal unless it exists and its shard has the given
// epoch.
func (s *State) expectNode(id NodeID, epoch uint64) (int, *Refusal) {
	i, ok := s.nodeIndex(id)
	if !ok {
		return 0, &Refusal{Reason: UnknownNode, Node: id}
	}
	if _, refusal := s.expectShard(s.nodes[i].Shard, epoch); refusal != nil {
		return 0, refusal
	}
	return i, nil
}

func (c AddSlots) apply(s *State) (*State, *Refusal) {
	shard, refusal := s.expectShard(c.Shard, c.Epoch)
	if refusal != nil {
		return nil, refusal
	}
	for slot, ok := c.Slots.Next(0); ok; slot, ok = c.Slots.Next(slot + 1) {
		if s.owners[slot] != 0 {
			return nil, &Refusal{Reason: SlotBusy, Slot: slot}
		}
		p := slotmap.At(s.placements, slot)
		elsewhere := (!p.Home.Shard.IsZero() && p.Home.Shard != c.Shard) || !p.Incoming.Shard.IsZero()
		if elsewhere && p.ReleasedAt > c.Version {
			return nil, &Refusal{Reason: SlotReassigned, Slot: slot}
		}
	}
	return s.withOwner(c.Slots, uint16(shard+1)), nil
}

func (c DeleteSlots) apply(s *State) (*State, *Refusal) {
	shard, refusal := s.expectShard(c.Shard, c.Epoch)
	if refusal != nil {
		return nil, refusal
	}
	primary, _ := s.Node(s.shards[shard].Primary)
	if c.Boot > 0 && c.Boot < primary.Boot {
		return nil, &Refusal{Reason: StaleBoot, Node: primary.ID, Expected: c.Boot, Actual: primary.Boot}
	}
	for slot, ok := c.Slots.Next(0); ok; slot, ok = c.Slots.Next(slot + 1) {
		switch int(s.owners[slot]) {
		case shard + 1:
			// the target may already hold keys
			if _, isOpen := s.OpenSlotOf(slot); isOpen && !c.Abandon {
				return nil, &Refusal{Reason: SlotMigrating, Slot: slot}
			}
		case 0:
			return nil, &Refusal{Reason: SlotUnassigned, Slot: slot}
		default:
			return nil, &Refusal{Reason: SlotNotOwned, Slot: slot}
		}
	}
	next := s.withOwner(c.Slots, 0)
	if next != s && !c.Abandon {
		next.place(c.Slots, func(p *Placement) { p.ReleasedAt = s.Version + 1 })
	}
	return next, nil
}

// withOwner returns a state in which the slots have a new owner, encoded as in State.owners.
func (s *State) withOwner(set slots.Set, owner uint16) *State {
	if set.Empty() {
		return s
	}
	next := s.copy()
	table := *s.owners
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		table[slot] = owner
	}
	next.owners = &table
	next.openSlots = s.openSlotsWithout(set)
	next.migrations = s.migrationsAfter(set, owner)
	if owner > 0 {
		next.place(set, func(p *Placement) { p.assign(s.shards[owner-1].ID, s.Generation) })
	}
	for i := range s.migrations {
		if m := &s.migrations[i]; m.Slots.Overlaps(set) { // it has ended
			next.place(m.Slots, (*Placement).clearIncoming)
		}
	}
	return next
}

func (c SetAddress) apply(s *State) (*State, *Refusal) {
	i, refusal := s.expectNode(c.Node, c.Epoch)
	if refusal != nil {
		return nil, refusal
	}
	node := c.Describe(s.nodes[i])
	if detail := s.invalidAddress(&node, len(s.nodes) == 1); detail != "" {
		return nil, &Refusal{Reason: InvalidAddress, Node: c.Node, Detail: detail}
	}
	return s.withNode(i, node), nil
}

// Describe returns node with its addresses replaced by the command's.
func (c SetAddress) Describe(node Node) Node {
	node.Host = c.Host
	node.Hostname = c.Hostname
	node.Zone = c.Zone
	node.ClientPort = c.ClientPort
	node.BusPort = c.BusPort
	node.TLSPort = c.TLSPort
	node.Clients = c.Clients
	return node
}

func (c SetBoot) apply(s *State) (*State, *Refusal) {
	i, refusal := s.expectNode(c.Node, c.Epoch)
	if refusal != nil {
		return nil, refusal
	}
	node := s.nodes[i]
	if c.Boot < node.Boot {
		return nil, &Refusal{Reason: StaleBoot, Node: c.Node, Expected: c.Boot, Actual: node.Boot}
	}
	node.Boot = c.Boot
	return s.withNode(i, node), nil
}

// withNode returns a state with the i-th node replaced by one with the same ID.
func (s *State) withNode(i int, node Node) *State {
	if s.nodes[i] == node {
		return s
	}
	next := s.copy()
	next.nodes = slices.Clone(s.nodes)
	next.nodes[i] = node
	return next
}
