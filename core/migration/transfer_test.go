package migration

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A key that overtook the purge of its slot would be deleted at the target as an old copy.
func TestKeysWaitForThePurgeOfTheirSlot(t *testing.T) {
	open := topology.OpenSlot{Slot: testSlot}
	keys := &transfer{kind: migrating, openSlot: open, phase: transferSending}
	m := &Machine{}
	m.transfers = []*transfer{keys}
	if m.keysDeadline(keys) == Never {
		t.Error("the keys wait without a purge")
	}
	m.transfers = append(m.transfers, &transfer{kind: purging, openSlot: open})
	if m.keysDeadline(keys) != Never {
		t.Error("the keys do not wait for the purge")
	}
}

// MIGRATE first deletes expired keys, which may include its own. The target has none of them yet.
func TestNoDeletionIsForwardedBeforeTheFirstKey(t *testing.T) {
	space, key := keyspace.New(1), []byte("{k}a")
	space.Apply(keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: key, Value: []byte("1")})
	keys := &transfer{kind: migrating, phase: transferSending, keys: []string{string(key)}}
	keys.cursor = space.CopyKeys(testSlot, keys.keys)
	if keys.wrote(&keyspace.Mutation{Kind: keyspace.Delete, Slot: testSlot, Key: key}) {
		t.Error("the deletion is forwarded")
	}
}

// A restarted source may have keys again that its earlier boot reported as gone. Its purge may
// reach the target before the configuration with its new boot does.
func TestTransferOfALaterBootVoidsTheEarlierAnswers(test *testing.T) {
	rapid.Check(test, func(t *rapid.T) {
		w := newWorld(t)
		w.toggle()
		from, to := w.nodes[wire.NodeID(source)], w.nodes[wire.NodeID(target)]
		open, _ := w.state.OpenSlotOf(testSlot)
		answered := origin{open, from.id, from.boot}
		to.targetOf(testSlot).emptySource = &answered
		later := rapid.Uint64Range(0, 2).Draw(t, "boots since")
		purge := &keysMessage{number: 1, boot: to.boot, version: w.state.Version, openVersion: open.Version, kind: purging, slot: testSlot}
		if err := to.receiveKeys(from.id, from.boot+later, purge); err != nil {
			t.Fatal(err)
		}
		if kept := to.targetOf(testSlot).emptySource != nil; kept != (later == 0) {
			t.Fatalf("the target relies on the answer: %t", kept)
		}
	})
}
