package migration

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// The slot on its way, that of the keys which begin with {k}, and the shards between which it goes.
var (
	testSlot       = slots.Of([]byte("k"))
	source, target = topology.ShardID{1}, topology.ShardID{2}
)

// world is the source and the target of a slot, with what is under way between them.
type world struct {
	t     *rapid.T
	state *topology.State
	nodes map[wire.NodeID]*end
	mail  []letter
	now   time.Duration
	// made are the keys that the target has made under the mark of the moment.
	made map[string]bool
}

// end is a node of a world. It implements Node.
type end struct {
	world *world
	id    wire.NodeID
	boot  uint64
	*Machine
	// deletions are those that the disk may not have yet. A crash undoes them.
	deletions []keyspace.Effect
	logged    Positions
}

type letter struct {
	from, to wire.NodeID
	boot     uint64
	payload  []byte
}

func (e *end) Propose(topology.Command, func(topology.Result, error)) error { return nil }
func (e *end) Send(to wire.NodeID, payload []byte) {
	e.world.mail = append(e.world.mail, letter{e.id, to, e.boot, bytes.Clone(payload)})
}
func (e *end) Logged() Positions         { return e.logged }
func (e *end) Secure() uint64            { return e.logged.Newest }
func (e *end) Loading() bool             { return false }
func (e *end) Imports(s slots.Slot) bool { return true }
func (e *end) Assigns(s slots.Slot) bool { return false }
func (e *end) Room() error               { return nil }
func (e *end) ExpireHidden() bool        { return true }
func (e *end) Apply(effect *keyspace.Effect) {
	e.logged.Newest++
	e.Wrote(effect)
	if effect.Kind == keyspace.Delete {
		e.deletions = append(e.deletions, keyspace.Effect{Kind: keyspace.Set, Slot: effect.Slot, Key: bytes.Clone(effect.Key), Value: []byte("1")})
	}
	e.space.Apply(*effect)
}

func (e *end) has(key string) bool {
	_, found := e.space.Peek(testSlot, []byte(key))
	return found
}

// sync has the disk catch up.
func (e *end) sync() { e.deletions, e.logged.Durable = nil, e.logged.Newest }

func newWorld(t *rapid.T) *world {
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
	w.start(source, keyspace.New(1))
	w.start(target, keyspace.New(1))
	return w
}

// start starts a node with what it has.
func (w *world) start(id topology.ShardID, space *keyspace.Space) {
	e := w.nodes[wire.NodeID(id)]
	e.boot++
	e.Machine = New(e, space, &marks.Set{})
	w.change(topology.SetBoot{Node: e.id, Epoch: uint64(id[0]), Boot: e.boot})
}

// change has a change of the configuration in force.
func (w *world) change(command topology.Command) {
	next, result := w.state.Apply(command)
	if result.Err != nil {
		w.t.Fatal(result.Err)
	}
	w.state = next
	for _, id := range []topology.ShardID{source, target} {
		if e := w.nodes[wire.NodeID(id)]; e.Machine != nil {
			e.Follow(Clock{Now: w.now}, w.state, e.id, e.boot)
		}
	}
}

func (w *world) marked() bool {
	_, marked := w.state.MarkOf(testSlot)
	return marked
}

// toggle marks the slot, or closes its import: what the target has is void then.
func (w *world) toggle() {
	var set slots.Set
	set.Add(testSlot)
	to := w.nodes[wire.NodeID(target)]
	if !w.marked() {
		w.change(topology.MarkMigrating{Source: source, Target: target, Epoch: 1, Slots: set})
		return
	}
	w.change(topology.CloseImports{Target: target, Epoch: 2, Boot: to.boot, Version: w.state.Version, Slots: set})
	to.space.Apply(keyspace.Effect{Kind: keyspace.FlushSlot, Slot: testSlot})
	clear(w.made)
}

// deliver gives a message to whom it is for, or loses it, or gives it and keeps it for later too.
func (w *world) deliver() {
	i := rapid.IntRange(0, len(w.mail)-1).Draw(w.t, "letter")
	m, fate := w.mail[i], rapid.IntRange(0, 5).Draw(w.t, "fate")
	if fate > 0 {
		w.mail = append(w.mail[:i:i], w.mail[i+1:]...)
	}
	if fate == 1 {
		return
	}
	if err := w.nodes[m.to].Receive(Clock{Now: w.now}, m.from, m.boot, m.payload); err != nil {
		w.t.Fatal(err)
	}
}

// ask has a client come to the target behind ASKING, to make a key, whoever has sent it when.
func (w *world) ask(key string) {
	to := w.nodes[wire.NodeID(target)]
	if !w.marked() || to.has(key) {
		return
	}
	if _, waits := to.Locate(Clock{Now: w.now}, testSlot, []byte(key)); waits || to.Elsewhere(testSlot, []byte(key)) {
		return
	}
	to.Apply(&keyspace.Effect{Kind: keyspace.Set, Slot: testSlot, Key: []byte(key), Value: []byte("2")})
	w.made[key] = true
}

// TestNoKeyIsMadeTwice has clients come to the target of a slot at any time, under any mark. They make no key that the source has, or has again
// behind a crash, whatever becomes of the messages and whichever of the two starts again.
func TestNoKeyIsMadeTwice(test *testing.T) {
	keys, asked := []string{"{k}a", "{k}b", "{k}" + strings.Repeat("c", frameBytes)}, 0
	rapid.Check(test, func(t *rapid.T) {
		w := newWorld(t)
		from := w.nodes[wire.NodeID(source)]
		for range rapid.IntRange(1, 200).Draw(t, "steps") {
			key := rapid.SampledFrom(keys).Draw(t, "key")
			switch what := rapid.IntRange(0, 14).Draw(t, "what"); {
			case what == 0:
				w.toggle()
			case what == 1 && !w.marked():
				from.Apply(&keyspace.Effect{Kind: keyspace.Set, Slot: testSlot, Key: []byte(key), Value: []byte("1")})
				from.deletions = nil // what is written here is written behind them
			case what == 2 && from.has(key):
				from.Apply(&keyspace.Effect{Kind: keyspace.Delete, Slot: testSlot, Key: []byte(key)})
			case what == 3:
				from.sync()
			case what == 4 && rapid.Bool().Draw(t, "crash"):
				for _, lost := range from.deletions {
					from.space.Apply(lost)
				}
				from.sync()
				w.start(source, from.space)
			case what == 5 && rapid.Bool().Draw(t, "crash"):
				w.start(target, w.nodes[wire.NodeID(target)].space)
			case what == 6:
				w.now += time.Duration(rapid.IntRange(1, 2000).Draw(t, "ms")) * time.Millisecond
			case what < 11 && len(w.mail) > 0:
				w.deliver()
			default:
				w.ask(key)
			}
			for _, e := range []*end{from, w.nodes[wire.NodeID(target)]} {
				e.Advance(Clock{Now: w.now})
			}
			for _, key := range keys {
				if w.made[key] && from.has(key) {
					t.Fatalf("both nodes have %.5q", key)
				}
			}
			asked += len(w.made)
		}
	})
	if asked == 0 {
		test.Error("the target has never made a key")
	}
}

// A target remembers no more than it has to, and whoever it has no place for asks again.
func TestInquiriesAreBounded(test *testing.T) {
	rapid.Check(test, func(t *rapid.T) {
		w := newWorld(t)
		w.toggle()
		to := w.nodes[wire.NodeID(target)]
		for i := range maxInquiries + 10 {
			if until, waits := to.Locate(Clock{Now: w.now}, testSlot, fmt.Appendf(nil, "{k}%d", i)); !waits || until <= w.now {
				t.Fatalf("inquiry %d: waits %t until %v", i, waits, until)
			}
		}
		if len(to.inquiries) != maxInquiries || len(w.mail) != maxInquiries {
			t.Fatalf("%d inquiries, %d messages", len(to.inquiries), len(w.mail))
		}
		w.now += 3 * lastWait // nobody waits for them any more
		if to.Locate(Clock{Now: w.now}, testSlot, []byte("{k}new")); len(w.mail) != maxInquiries+1 {
			t.Fatal("there is no place for another one")
		}
	})
}

// TestKeysDroppedAtTheSourceAreGone has a target start again while its keys go back: the source deletes what it has of them, and sends nobody there before its disk
// knows that.
func TestKeysDroppedAtTheSourceAreGone(test *testing.T) {
	rapid.Check(test, func(t *rapid.T) {
		w := newWorld(t)
		w.toggle()
		from, to, key := w.nodes[wire.NodeID(source)], w.nodes[wire.NodeID(target)], []byte("{k}a")
		to.Apply(&keyspace.Effect{Kind: keyspace.Set, Slot: testSlot, Key: key, Value: []byte("1")})
		mark, _ := w.state.MarkOf(testSlot)
		to.Return(Clock{Now: w.now}, mark, func(error) {})
		for range 10 {
			for _, e := range []*end{from, to} {
				e.Advance(Clock{Now: w.now})
				e.sync()
			}
			mail := w.mail
			w.mail = nil
			for _, m := range mail {
				if err := w.nodes[m.to].Receive(Clock{Now: w.now}, m.from, m.boot, m.payload); err != nil {
					t.Fatal(err)
				}
			}
		}
		if !from.has(string(key)) {
			t.Fatal("the key has not come back")
		}
		w.start(target, to.space)
		if from.has(string(key)) || !from.Waits(testSlot, key, false, false) {
			t.Fatal("clients are sent to the target, and the key may come back")
		}
		from.sync()
		from.Advance(Clock{Now: w.now})
		if from.Waits(testSlot, key, false, false) {
			t.Fatal("clients wait for ever")
		}
	})
}
