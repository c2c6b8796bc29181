package migration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// deliver delivers, drops or duplicates a message.
func (w *world) deliver(t *rapid.T) {
	i := rapid.IntRange(0, len(w.mail)-1).Draw(t, "letter")
	m, fate := w.mail[i], rapid.IntRange(0, 5).Draw(t, "fate")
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
	longtest.FixRapidCases(test)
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
				w.deliver(t)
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
func TestLookupsAreBounded(t *testing.T) {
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
}

// newReturnedWorld returns a world whose target has returned a key. The slot is still open.
func newReturnedWorld(t *testing.T) (w *world, from, to *end, key []byte) {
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
func TestKeysDroppedAtTheSourceAreGone(t *testing.T) {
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
}

// TestReturnedKeysOutliveAMessageOfTheNextBoot delivers a transfer of the restarted target before
// the configuration has its boot. The earlier boot's proposal to close the slot then commits.
func TestReturnedKeysOutliveAMessageOfTheNextBoot(t *testing.T) {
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
}
