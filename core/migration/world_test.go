package migration

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// The migrating slot, which holds the keys that begin with {k}, and its two shards.
var (
	testSlot       = slots.Of([]byte("k"))
	source, target = topology.ShardID{1}, topology.ShardID{2}
)

// world is a slot's source and target, and the messages in flight between them.
type world struct {
	t     rapid.TB
	state *topology.State
	nodes map[wire.NodeID]*end
	mail  []packet
	now   time.Duration
	// made are the keys that the target has created since the slot was opened.
	made map[string]bool
	// proposals wait for decide.
	proposals []proposal
	// begun counts the atomic migrations, and so names them.
	begun byte
}

type proposal struct {
	by     *Machine
	change topology.Command
	done   func(topology.Result, error)
}

// end is a node of a world. It implements Node.
type end struct {
	world *world
	id    wire.NodeID
	boot  uint64
	*Machine
	// deletions are not durable yet, so a crash undoes them.
	deletions []keyspace.Mutation
	logged    Positions
	// maxKeys stands for maxmemory. Zero means no limit.
	maxKeys int
}

type packet struct {
	from, to wire.NodeID
	boot     uint64
	payload  []byte
}

// Propose queues a change. For a fence it reports success at once and changes nothing.
func (e *end) Propose(change topology.Command, done func(topology.Result, error)) error {
	if _, fence := change.(topology.BumpEpoch); fence {
		done(topology.Result{}, nil)
	} else {
		e.world.proposals = append(e.world.proposals, proposal{e.Machine, change, done})
	}
	return nil
}

func (e *end) Send(to wire.NodeID, payload []byte) {
	e.world.mail = append(e.world.mail, packet{e.id, to, e.boot, bytes.Clone(payload)})
}
func (e *end) Logged() Positions         { return e.logged }
func (e *end) Secure() uint64            { return e.logged.Newest }
func (e *end) Loading() bool             { return false }
func (e *end) Imports(s slots.Slot) bool { return true }
func (e *end) Assigns(s slots.Slot) bool { return false }
func (e *end) ExpireHidden() bool        { return true }
func (e *end) MakeRoom() bool            { return true }

func (e *end) InSnapshot(slots.Set) bool        { return false }
func (e *end) TargetRefusal(wire.NodeID) string { return "" }
func (e *end) Apply(mutation *keyspace.Mutation) {
	e.logged.Newest++
	e.Wrote(mutation)
	if mutation.Kind == keyspace.Delete {
		undo := keyspace.Mutation{Kind: keyspace.Set, Slot: mutation.Slot, Key: bytes.Clone(mutation.Key), Value: []byte("1")}
		e.deletions = append(e.deletions, undo)
	}
	e.space.Apply(*mutation)
}

func (e *end) Room() error {
	if e.maxKeys > 0 && e.space.Len() > e.maxKeys {
		return errors.New(reasonOutOfMemory)
	}
	return nil
}

func (e *end) has(key string) bool {
	_, found := e.space.Peek(testSlot, []byte(key))
	return found
}

// sync makes everything durable.
func (e *end) sync() { e.deletions, e.logged.Durable = nil, e.logged.Newest }

func newWorld(t rapid.TB) *world {
	w := &world{t: t, nodes: map[wire.NodeID]*end{}, made: map[string]bool{}}
	var specs []topology.ShardSpec
	for i, id := range []topology.ShardID{source, target} {
		node := topology.Node{ID: wire.NodeID(id), Host: "127.0.0.1", ClientPort: uint16(i + 1), BusPort: uint16(i + 1)}
		spec := topology.ShardSpec{ID: id, Epoch: uint64(i + 1), Nodes: []topology.Node{node}}
		if id == source {
			spec.Slots.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
		}
		specs = append(specs, spec)
		w.nodes[wire.NodeID(id)] = &end{world: w, id: wire.NodeID(id)}
	}
	var err error
	if w.state, err = topology.Build(wire.ClusterID{9}, specs...); err != nil {
		t.Fatal(err)
	}
	w.state = w.state.WithFormat(topology.NewestFormat())
	w.start(source, keyspace.New(1))
	w.start(target, keyspace.New(1))
	return w
}

// start restarts a node with its durable keys.
func (w *world) start(id topology.ShardID, space *keyspace.Space) {
	e := w.nodes[wire.NodeID(id)]
	e.boot++
	e.Machine = New(e, space, &marks.Set{})
	shard, _ := w.state.Shard(id)
	w.change(topology.SetBoot{Node: e.id, Epoch: shard.Epoch, Boot: e.boot})
}

// ends returns the source and the target.
func (w *world) ends() []*end {
	return []*end{w.nodes[wire.NodeID(source)], w.nodes[wire.NodeID(target)]}
}

// change applies a configuration change that must be accepted.
func (w *world) change(command topology.Command) {
	if result := w.apply(command); result.Err != nil {
		w.t.Fatal(result.Err)
	}
}

// apply applies a configuration change at both nodes.
func (w *world) apply(command topology.Command) (result topology.Result) {
	w.state, result = w.state.Apply(command)
	for _, e := range w.ends() {
		if e.Machine != nil {
			e.Follow(Clock{Now: w.now}, w.state, e.id, e.boot)
		}
	}
	return result
}

// decide applies the i-th proposal, and gives the result to its node unless that has restarted.
func (w *world) decide(i int) topology.Result {
	p := w.proposals[i]
	w.proposals = slices.Delete(w.proposals, i, i+1)
	result := w.apply(p.change)
	if p.by == w.nodes[p.by.self].Machine {
		p.done(result, nil)
	}
	return result
}

// cancel cancels a node's atomic migrations, as an operator does.
func (e *end) cancel() {
	for _, change := range e.CancelTasks(Clock{Now: e.world.now}, "") {
		e.world.proposals = append(e.world.proposals, proposal{e.Machine, change, func(topology.Result, error) {}})
	}
}

func (w *world) open() bool {
	_, open := w.state.OpenSlotOf(testSlot)
	return open
}

// toggle opens the slot, or closes it, which makes the target's keys stale.
func (w *world) toggle() {
	var set slots.Set
	set.Add(testSlot)
	to := w.nodes[wire.NodeID(target)]
	if !w.open() {
		w.change(topology.MarkMigrating{Source: source, Target: target, Epoch: 1, Slots: set})
		return
	}
	w.change(topology.CloseImports{Target: target, Epoch: 2, Boot: to.boot, Version: w.state.Version, Slots: set})
	to.space.Apply(keyspace.Mutation{Kind: keyspace.FlushSlot, Slot: testSlot})
	clear(w.made)
}

// beginAtomic commits the first attempt at an atomic migration of the slot.
func (w *world) beginAtomic() topology.Migration {
	w.begun++
	begin := topology.BeginMigration{
		Name: topology.MigrationName{w.begun}, Attempt: 1, Source: source, SourceEpoch: 1, SourceBoot: w.ends()[0].boot,
		Target: target, TargetEpoch: 2,
	}
	begin.Slots.Add(testSlot)
	w.change(begin)
	record, _ := w.state.MigrationNamed(begin.Name)
	return record
}
