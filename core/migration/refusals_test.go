package migration

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// withEnds runs a test once, in a world whose slot is not migrating.
func withEnds(test *testing.T, run func(t *rapid.T, w *world, from, to *end)) {
	rapid.MakeFuzz(func(t *rapid.T) {
		w := newWorld(t)
		run(t, w, w.nodes[wire.NodeID(source)], w.nodes[wire.NodeID(target)])
	})(test, nil)
}

func isWireError(err error) bool {
	_, typed := errors.AsType[*wire.Error](err)
	return typed
}

func item(kind byte, body ...byte) []byte {
	var out outbound
	out.begin(kind)
	out.bytes = append(out.bytes, body...)
	out.end()
	return out.bytes
}

func mutationItem(mutation keyspace.Mutation) []byte {
	return item(itemMutations, mutation.Append(nil)...)
}

func setItem(key, value string) []byte {
	return mutationItem(keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: []byte(key), Value: []byte(value)})
}

// receiveTransfer gives a node a message of a transfer of the open slot, and returns its answer if
// it sends one.
func (e *end) receiveTransfer(from *end, keys keysMessage) (answer *keysAnswer, err error) {
	w := e.world
	open, _ := w.state.OpenSlotOf(testSlot)
	keys.boot, keys.version, keys.openVersion, keys.slot = e.boot, w.state.Version, open.Version, testSlot
	w.mail = nil
	err = e.Receive(Clock{Now: w.now}, from.id, from.boot, keys.append(nil))
	for _, sent := range w.mail {
		if reader := wire.NewReader(sent.payload); reader.Uint8() == messageKeysAnswer {
			decoded, _ := decodeKeysAnswer(&reader)
			answer = &decoded
		}
	}
	return answer, err
}

func TestMalformedMessagesAreRefused(t *testing.T) {
	for name, payload := range map[string][]byte{
		"unknown kind":            (&message{kind: 99}).append(nil),
		"unknown flag of a state": (&message{kind: messageState, flags: flagFailed << 1}).append(nil),
		"unknown flag of an ack":  (&message{kind: messageManifestAck, flags: flagAgain + 1}).append(nil),
		"unknown transfer":        (&keysMessage{kind: transferKinds}).append(nil),
		"unknown outcome":         (&keysAnswer{outcome: outcomes}).append(nil),
		"lookup without its key":  (&lookupRequest{keyPrefix: keyPrefix{size: 3}}).append(nil),
		"unknown result":          (&lookupReply{result: lookupResults}).append(nil),
	} {
		if err := new(Machine).Receive(Clock{}, wire.NodeID{1}, 1, payload); !isWireError(err) {
			t.Errorf("%s gives %v", name, err)
		}
	}
}

// foreignItems are items that no stream about testSlot may have.
func foreignItems() map[string][]byte {
	return map[string][]byte{
		"unknown item":     item(99),
		"short seal":       item(itemSeal, 1),
		"damaged mutation": item(itemMutations, 0xff),
		"another slot":     mutationItem(keyspace.Mutation{Kind: keyspace.FlushSlot, Slot: testSlot + 1}),
	}
}

func TestTransferWithAForeignItemIsDropped(test *testing.T) {
	items := foreignItems()
	items["flush"] = mutationItem(keyspace.Mutation{Kind: keyspace.FlushSlot, Slot: testSlot})
	for name, foreign := range items {
		withEnds(test, func(t *rapid.T, w *world, from, to *end) {
			w.toggle()
			answer, err := to.receiveTransfer(from, keysMessage{number: 1, kind: migrating, data: append(setItem("{k}a", "1"), foreign...)})
			if !isWireError(err) || answer == nil || answer.outcome != lost || to.has("{k}a") {
				t.Fatalf("%s gives %v and the answer %+v; the target has the key: %t", name, err, answer, to.has("{k}a"))
			}
		})
	}
}

func TestTransferWithoutItsStartIsLost(test *testing.T) {
	withEnds(test, func(t *rapid.T, w *world, from, to *end) {
		w.toggle()
		answer, err := to.receiveTransfer(from, keysMessage{number: 1, kind: migrating, offset: 9, data: setItem("{k}a", "1")})
		if err != nil || answer == nil || answer.outcome != lost || to.has("{k}a") {
			t.Fatalf("%v, %+v", err, answer)
		}
	})
}

func TestSlotWithOrphansTakesNoKeys(test *testing.T) {
	withEnds(test, func(t *rapid.T, w *world, from, to *end) {
		w.toggle()
		to.Unusable.Add(testSlot)
		answer, err := to.receiveTransfer(from, keysMessage{number: 1, kind: migrating, data: setItem("{k}a", "1")})
		if err != nil || answer == nil || answer.outcome != refused || to.has("{k}a") {
			t.Fatalf("%v, %+v", err, answer)
		}
	})
}

func TestKeysOfAnAbandonedTransferAreDeleted(test *testing.T) {
	withEnds(test, func(t *rapid.T, w *world, from, to *end) {
		w.toggle()
		first := keysMessage{number: 1, kind: migrating, data: setItem("{k}a", "1")}
		if _, err := to.receiveTransfer(from, first); err != nil || !to.has("{k}a") {
			t.Fatalf("the key has not arrived: %v", err)
		}
		if _, err := to.receiveTransfer(from, keysMessage{number: 2, floor: 2, kind: migrating}); err != nil || to.has("{k}a") {
			t.Fatalf("the key has stayed: %v", err)
		}
	})
}

// Only the latest return counts, and it replaces no key that the source has.
func TestReturnsOfOneSlot(test *testing.T) {
	withEnds(test, func(t *rapid.T, w *world, from, to *end) {
		from.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: []byte("{k}own"), Value: []byte("kept")})
		w.toggle()
		from.transfers = nil // as after the purge
		for _, keys := range []keysMessage{
			{number: 2, data: setItem("{k}given-up", "1")},
			{number: 3, data: slices.Concat(setItem("{k}own", "stale"), setItem("{k}latest", "1"))},
			{number: 1, data: setItem("{k}late", "1")},
		} {
			keys.kind = returning
			for range 2 { // the first message may only make the source fence its proposals
				if _, err := from.receiveTransfer(to, keys); err != nil {
					t.Fatal(err)
				}
			}
		}
		value, _ := from.space.Peek(testSlot, []byte("{k}own"))
		own := string(value.Bytes(new([20]byte)))
		if from.has("{k}given-up") || from.has("{k}late") || !from.has("{k}latest") || own != "kept" {
			t.Fatalf("the source has %d keys, and its own is %q", from.space.Len(), own)
		}
	})
}

// receiveStream gives the target the first bytes of an atomic migration's stream.
func (e *end) receiveStream(from *end, record topology.Migration, data []byte) error {
	stream := message{kind: messageData, name: record.Name, attempt: record.Attempt, data: data}
	return e.Receive(Clock{}, from.id, from.boot, stream.append(nil))
}

func TestImportFailsAtAForeignItem(test *testing.T) {
	last, seal := item(itemPagesEnd), item(itemSeal, digest{}.append(nil)...)
	items := foreignItems()
	items["early seal"] = seal
	items["second end"] = slices.Concat(last, last)
	items["second seal"] = slices.Concat(last, seal, seal)
	items["short seal after the end"] = slices.Concat(last, items["short seal"])
	for name, foreign := range items {
		withEnds(test, func(t *rapid.T, w *world, from, to *end) {
			err := to.receiveStream(from, w.beginAtomic(), foreign)
			state, _ := decodeMessage(w.mail[len(w.mail)-1].payload)
			if !isWireError(err) || state.flags != flagFailed {
				t.Fatalf("%s gives %v and the flags %d", name, err, state.flags)
			}
		})
	}
}

func TestForwardedFlushDeletesOnlyTheStagedKeys(test *testing.T) {
	withEnds(test, func(t *rapid.T, w *world, from, to *end) {
		to.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot + 1, Key: []byte("other"), Value: []byte("1")})
		stream := append(setItem("{k}a", "1"), mutationItem(keyspace.Mutation{Kind: keyspace.FlushAll})...)
		if err := to.receiveStream(from, w.beginAtomic(), stream); err != nil || to.has("{k}a") || to.space.Len() != 1 {
			t.Fatalf("the target has %d keys: %v", to.space.Len(), err)
		}
	})
}

func TestImportThatMayHaveCommittedIsNotCancelled(test *testing.T) {
	withEnds(test, func(t *rapid.T, w *world, _, to *end) {
		w.beginAtomic()
		to.Awaited.Add(testSlot)
		if to.CancelImports() || to.imports[0].failed {
			t.Fatal("the import is cancelled")
		}
	})
}

func TestExportGivesUp(test *testing.T) {
	for reason, provoke := range map[string]func(*Machine, *export){
		"Too many attempts": func(m *Machine, e *export) {
			e.record.Attempt = maxAttempts
			m.proposeNext(e)
		},
		(&topology.Refusal{Reason: topology.SlotNotOwned}).Error(): func(m *Machine, e *export) {
			m.refused(e, topology.BeginMigration{}, &topology.Refusal{Reason: topology.SlotNotOwned})
		},
	} {
		withEnds(test, func(t *rapid.T, w *world, from, _ *end) {
			w.beginAtomic()
			e := from.exports[0]
			provoke(from.Machine, e)
			if e.phase != exportEnding || !strings.Contains(e.job.Message, reason) {
				t.Fatalf("the job is %+v, want %q", e.job, reason)
			}
		})
	}
}

func TestOnlyRemovalsOfKeysInTransitAreForwarded(t *testing.T) {
	space, key := keyspace.New(1), []byte("{k}a")
	space.Apply(keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: key, Value: []byte("1")})
	keys := &transfer{kind: migrating, phase: transferSending, copied: true, keys: []string{string(key)}}
	keys.cursor = space.CopyKeys(testSlot, keys.keys)
	keys.cursor.Page(nil, 1) // the copy has begun, and has not ended
	if keys.wrote(&keyspace.Mutation{Kind: keyspace.Delete, Slot: testSlot, Key: []byte("{k}other")}) {
		t.Error("the deletion of another key is forwarded")
	}
	deletion := keyspace.Mutation{Kind: keyspace.Delete, Slot: testSlot, Key: key}
	if !keys.wrote(&deletion) || !slices.Equal(keys.out.bytes, mutationItem(deletion)) {
		t.Errorf("the stream is %q", keys.out.bytes)
	}
}

// A log that restarts after a gap reuses positions, so whatever waits for one must wait for its
// end.
func TestWaitsMoveToTheEndOfARestartedLog(t *testing.T) {
	var m Machine
	m.removals = slices.Grow(m.removals, 1)[:1]
	m.owed = slices.Grow(m.owed, 1)[:1]
	m.imports = []*incoming{{}}
	m.LogEndsAt(7)
	positions := [...]uint64{m.removals[0].position, m.owed[0].position, m.imports[0].hints.position}
	if positions != [...]uint64{7, 7, 7} {
		t.Errorf("they wait for %d", positions)
	}
}
