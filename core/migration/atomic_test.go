package migration

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// Clients write while a slot migrates, messages are lost, repeated and reordered, and either end restarts
// or cancels. The source has stopped serving before the target begins, the owner has exactly the keys that
// clients have written, and the migration ends once the faults do.
func TestAtomicMigrationKeepsTheKeys(test *testing.T) {
	longtest.FixRapidCases(test)
	moved, writtenIn := 0, map[exportPhase]bool{}
	rapid.Check(test, func(t *rapid.T) {
		r := &atomicRun{world: newWorld(t), draws: t, keys: map[string]string{}, writtenIn: writtenIn}
		for range rapid.IntRange(0, len(atomicKeys)).Draw(t, "keys") {
			r.write()
		}
		r.beginAtomic()
		for range rapid.IntRange(0, 150).Draw(t, "steps") {
			r.stepWithFaults()
			r.advance()
		}
		for round := 0; r.migrates(); round++ {
			if round == 1000 {
				t.Fatal("the migration does not end")
			}
			r.stepWithoutFaults()
		}
		if r.owner() == r.ends()[1] {
			moved++
		}
	})
	if moved < 10 || !writtenIn[exportCopying] || !writtenIn[exportFollowing] {
		test.Errorf("%d migrations have committed, with writes in the phases %v", moved, writtenIn)
	}
}

var atomicKeys = []string{"a", "b", "c", "d", "e", "f"}

// atomicRun is a world with a model of the slot's keys.
type atomicRun struct {
	*world
	draws  *rapid.T
	keys   map[string]string
	writes int
	// writtenIn has the phases of the source in which a client has written.
	writtenIn map[exportPhase]bool
}

func (r *atomicRun) migrates() bool {
	record := r.state.MigrationOf(testSlot)
	return record != nil && !record.Committed
}

func (r *atomicRun) owner() *end {
	if shard, _ := r.state.Owner(testSlot); shard.ID == source {
		return r.ends()[0]
	}
	return r.ends()[1]
}

// write sets or deletes a key at the owner, unless that has frozen the slot.
func (r *atomicRun) write() {
	owner := r.owner()
	if owner.Frozen.Contains(testSlot) {
		return
	}
	for _, e := range owner.exports {
		r.writtenIn[e.phase] = true
	}
	name := rapid.SampledFrom(atomicKeys).Draw(r.draws, "key")
	if _, exists := r.keys[name]; exists && rapid.Bool().Draw(r.draws, "delete") {
		delete(r.keys, name)
		owner.Apply(&keyspace.Mutation{Kind: keyspace.Delete, Slot: testSlot, Key: tagged(name)})
		return
	}
	r.writes++
	r.keys[name] = fmt.Sprint("value ", r.writes)
	owner.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: tagged(name), Value: []byte(r.keys[name])})
}

func (r *atomicRun) stepWithFaults() {
	t := r.draws
	e := r.ends()[rapid.IntRange(0, 1).Draw(t, "end")]
	switch what := rapid.IntRange(0, 59).Draw(t, "what"); {
	case what < 24 && len(r.mail) > 0:
		r.deliver(t)
	case what < 38:
		r.write()
	case what < 46:
		e.sync()
	case what < 52 && len(r.proposals) > 0:
		r.decideChecked(rapid.IntRange(0, len(r.proposals)-1).Draw(t, "proposal"))
	case what == 57:
		r.start(topology.ShardID(e.id), e.space)
	case what == 58:
		e.cancel()
	default:
		r.now += rapid.SampledFrom([]time.Duration{time.Millisecond, firstWait, restartPause, targetTimeout}).Draw(t, "wait")
	}
}

func (r *atomicRun) stepWithoutFaults() {
	r.now += 20 * time.Millisecond
	r.write()
	r.advance()
	mail := r.mail
	r.mail = nil
	for _, p := range mail {
		if err := r.nodes[p.to].Receive(Clock{Now: r.now}, p.from, p.boot, p.payload); err != nil {
			r.t.Fatal(err)
		}
	}
	for _, e := range r.ends() {
		e.sync()
	}
	for len(r.proposals) > 0 {
		r.decideChecked(0)
	}
	r.advance()
}

// decideChecked is decide, and checks that no slot is taken from a node that serves it.
func (r *atomicRun) decideChecked(proposal int) {
	owner := r.owner()
	serves := !owner.Frozen.Contains(testSlot)
	r.decide(proposal)
	if serves && r.owner() != owner {
		r.t.Fatal("the slot has moved while its source was serving it")
	}
}

// advance ends a step at both nodes, and compares the owner's keys with the model.
func (r *atomicRun) advance() {
	for _, e := range r.ends() {
		e.Points = func(marks.Point) bool { return rapid.Bool().Draw(r.draws, "point") } // a page for each key
		e.Advance(Clock{Now: r.now})
		if err := e.Check(); err != nil {
			r.t.Fatal(err)
		}
	}
	stored := map[string]string{}
	for _, name := range atomicKeys {
		if value, found := r.owner().space.Peek(testSlot, tagged(name)); found {
			var scratch [keyspace.MaxIntegerLength]byte
			stored[name] = string(value.Bytes(&scratch))
		}
	}
	if !maps.Equal(stored, r.keys) {
		r.t.Fatalf("the owner has %v, want %v", stored, r.keys)
	}
}
