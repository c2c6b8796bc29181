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

// The migrating slot, which holds the keys that begin with {k}, and its two shards.
var (
	testSlot       = slots.Of([]byte("k"))
	source, target = topology.ShardID{1}, topology.ShardID{2}
)

// world is a slot's source and target, and the messages in flight between them.
type world struct {
	t     *rapid.T
	state *topology.State
	nodes map[wire.NodeID]*end
	mail  []packet
	now   time.Duration
	// made are the keys that the target has created since the slot was opened.
	made map[string]bool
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
}

type packet struct {
	from, to wire.NodeID
	boot     uint64
	payload  []byte
}

// Propose reports success at once and changes nothing. Only fences are proposed here.
func (e *end) Propose(_ topology.Command, done func(topology.Result, error)) error {
	done(topology.Result{}, nil)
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
func (e *end) Room() error               { return nil }
func (e *end) ExpireHidden() bool        { return true }
func (e *end) Apply(mutation *keyspace.Mutation) {
	e.logged.Newest++
	e.Wrote(mutation)
	if mutation.Kind == keyspace.Delete {
		e.deletions = append(e.deletions, keyspace.Mutation{Kind: keyspace.Set, Slot: mutation.Slot, Key: bytes.Clone(mutation.Key), Value: []byte("1")})
	}
	e.space.Apply(*mutation)
}

func (e *end) has(key string) bool {
	_, found := e.space.Peek(testSlot, []byte(key))
	return found
}

// sync makes everything durable.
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

// start restarts a node with its durable keys.
func (w *world) start(id topology.ShardID, space *keyspace.Space) {
	e := w.nodes[wire.NodeID(id)]
	e.boot++
	e.Machine = New(e, space, &marks.Set{})
	w.change(topology.SetBoot{Node: e.id, Epoch: uint64(id[0]), Boot: e.boot})
}

// change applies a configuration change.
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

// deliver delivers, drops or duplicates a message.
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

// ask sends a client with ASKING to the target to create a key, however stale its redirect is.
func (w *world) ask(key string) {
	to := w.nodes[wire.NodeID(target)]
	if !w.open() || to.has(key) {
		return
	}
	if _, waits := to.Locate(Clock{Now: w.now}, testSlot, []byte(key)); waits || to.Elsewhere(testSlot, []byte(key)) {
		return
	}
	to.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: []byte(key), Value: []byte("2")})
	w.made[key] = true
}

// TestNoKeyIsMadeTwice sends clients to a slot's target at arbitrary times. They never create a key
// that the source has, or recovers after a crash, whichever messages are lost and whichever node
// restarts.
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
			case what == 1 && !w.open():
				from.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: []byte(key), Value: []byte("1")})
				from.deletions = nil // this write makes them durable
			case what == 2 && from.has(key):
				from.Apply(&keyspace.Mutation{Kind: keyspace.Delete, Slot: testSlot, Key: []byte(key)})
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

// The source evicts a key whose transfer is delayed. The target must not create the key before that
// transfer has arrived, because the transfer would overwrite it.
func TestKeyInTransitIsNotAbsent(test *testing.T) {
	rapid.Check(test, func(t *rapid.T) {
		w := newWorld(t)
		from, to, key := w.nodes[wire.NodeID(source)], w.nodes[wire.NodeID(target)], []byte("{k}a")
		for _, name := range []string{"{k}a", "{k}b"}[:rapid.IntRange(1, 2).Draw(t, "keys")] {
			from.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: []byte(name), Value: []byte("1")})
		}
		w.toggle()
		openSlot, _ := w.state.OpenSlotOf(testSlot)
		from.responders = append(from.responders, to.id)
		from.MigrateKeys(Clock{Now: w.now}, openSlot, [][]byte{key}, 0, func(error) {})
		from.Advance(Clock{Now: w.now})
		w.mail = nil
		from.Apply(&keyspace.Mutation{Kind: keyspace.Delete, Slot: testSlot, Key: key})
		from.sync()
		w.ask(string(key))
		for i := 0; i < len(w.mail); i++ {
			if m := w.mail[i]; w.nodes[m.to].Receive(Clock{Now: w.now}, m.from, m.boot, m.payload) != nil {
				t.Fatal("a message is invalid")
			}
		}
		if w.ask(string(key)); len(w.mail) != 2 || w.made[string(key)] {
			t.Fatalf("%d messages; the target has made the keys %v", len(w.mail), w.made)
		}
	})
}

// A target keeps a bounded number of lookups, and a command that finds no room retries.
func TestLookupsAreBounded(test *testing.T) {
	rapid.Check(test, func(t *rapid.T) {
		w := newWorld(t)
		w.toggle()
		to := w.nodes[wire.NodeID(target)]
		for i := range maxLookups + 10 {
			if until, waits := to.Locate(Clock{Now: w.now}, testSlot, fmt.Appendf(nil, "{k}%d", i)); !waits || until <= w.now {
				t.Fatalf("lookup %d: waits %t until %v", i, waits, until)
			}
		}
		if len(to.lookups) != maxLookups || len(w.mail) != maxLookups {
			t.Fatalf("%d lookups, %d messages", len(to.lookups), len(w.mail))
		}
		w.now += 3 * lastWait // no command waits for them any more
		if to.Locate(Clock{Now: w.now}, testSlot, []byte("{k}new")); len(w.mail) != maxLookups+1 {
			t.Fatal("there is no room for another lookup")
		}
	})
}

// newReturnedWorld returns a world whose target has returned a key. The slot is still open.
func newReturnedWorld(t *rapid.T) (w *world, from, to *end, key []byte) {
	w = newWorld(t)
	w.toggle()
	from, to, key = w.nodes[wire.NodeID(source)], w.nodes[wire.NodeID(target)], []byte("{k}a")
	to.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: key, Value: []byte("1")})
	openSlot, _ := w.state.OpenSlotOf(testSlot)
	to.Return(Clock{Now: w.now}, openSlot, func(error) {})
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
	return w, from, to, key
}

// TestKeysDroppedAtTheSourceAreGone restarts a target while it returns its keys. The source deletes
// those that it received, and redirects no client before that is durable.
func TestKeysDroppedAtTheSourceAreGone(test *testing.T) {
	rapid.Check(test, func(t *rapid.T) {
		w, from, to, key := newReturnedWorld(t)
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

// TestReturnedKeysOutliveAMessageOfTheNextBoot delivers a transfer of the restarted target before
// the configuration has its boot. The earlier boot's proposal to close the slot then commits.
func TestReturnedKeysOutliveAMessageOfTheNextBoot(test *testing.T) {
	rapid.Check(test, func(t *rapid.T) {
		w, from, to, key := newReturnedWorld(t)
		number := wire.RequestIDBase(to.boot+1) + 1
		probe := keysMessage{number: number, floor: number, boot: from.boot, version: w.state.Version, kind: purging, slot: testSlot + 1}
		if err := from.Receive(Clock{Now: w.now}, to.id, to.boot+1, probe.append(nil)); err != nil {
			t.Fatal(err)
		}
		w.toggle()
		if !from.has(string(key)) || from.Waits(testSlot, key, true, true) {
			t.Fatal("the source does not serve the only copy of the key")
		}
	})
}
