package migration

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/internal/testing/longtest"
)

func init() { longtest.CollectRarely() }

// No message makes a node attempt an illegal transition, which would panic. Both kinds of migration
// run under restarts, cancellations and evictions, while messages are lost, reordered, replayed from
// any earlier time, and forged. The failures and the silence of an earlier release are among those.
func TestNoMessageCausesAnIllegalTransition(t *testing.T) {
	reached := map[namedPhase]bool{}
	for seed := range uint64(longtest.Pick(600, 5000)) {
		r := &randomRun{world: newWorld(t), random: random.New(seed), forges: seed%3 > 0}
		for range 300 {
			r.step()
			for _, e := range r.ends() {
				r.record(e, reached)
				e.Advance(Clock{Now: r.now})
				r.record(e, reached)
				if err := e.Check(); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
		}
	}
	for kind, names := range map[string][]string{
		"export": exportNames, "import": importNames, "transfer": transferNames, "arrival": arrivalNames,
		"source": sourceNames[sourceFencing:], // these nodes never load, so no source is seen waiting
	} {
		for _, name := range names {
			if !reached[namedPhase{kind, name}] {
				t.Errorf("no run reaches %s %s", kind, name)
			}
		}
	}
}

type randomRun struct {
	*world
	random *random.Stream
	forges bool
	// delivered are the messages that may be replayed.
	delivered []packet
}

func pick[T any](r *randomRun, choices ...T) T { return choices[r.random.IntN(len(choices))] }

// namedPhase is a phase of an export, import, transfer, arrival or source.
type namedPhase struct{ kind, name string }

func (r *randomRun) record(e *end, reached map[namedPhase]bool) {
	for _, export := range e.exports {
		reached[namedPhase{"export", exportNames[export.phase]}] = true
	}
	for _, i := range e.imports {
		reached[namedPhase{"import", importNames[i.phase]}] = true
	}
	for _, transfer := range e.transfers {
		reached[namedPhase{"transfer", transferNames[transfer.phase]}] = true
	}
	for _, arrival := range e.arrivals {
		reached[namedPhase{"arrival", arrivalNames[arrival.phase]}] = true
	}
	for _, s := range e.sources {
		reached[namedPhase{"source", sourceNames[s.phase]}] = true
	}
}

// step does one thing, most often the next step of the protocol.
func (r *randomRun) step() {
	e := pick(r, r.ends()...)
	e.Points = func(marks.Point) bool { return r.random.IntN(2) == 0 } // a page for each key
	switch what := r.random.IntN(20); {
	case what < 9 && len(r.mail) > 0:
		i := pick(r, 0, 0, r.random.IntN(len(r.mail)))
		p := r.mail[i]
		r.mail = slices.Delete(r.mail, i, i+1)
		r.delivered = append(r.delivered, p)
		if what > 0 {
			r.receive(p)
		}
	case what < 11:
		e.sync()
	case what == 11:
		r.now += pick(r, time.Millisecond, firstWait, restartPause, targetTimeout)
	case what == 12 && len(r.proposals) > 0:
		r.decide(r.random.IntN(len(r.proposals)))
	case what == 13 && len(r.delivered) > 0:
		r.receive(pick(r, r.delivered...))
	case what == 14 && r.forges:
		r.forge(e)
	case what == 15 && r.random.IntN(2) == 0:
		r.disturb(e)
	default:
		r.operate()
	}
}

func (r *randomRun) receive(p packet) {
	err := r.nodes[p.to].Receive(Clock{Now: r.now}, p.from, p.boot, p.payload)
	if err != nil && !(r.forges && isWireError(err)) {
		r.t.Fatal(err)
	}
}

func (r *randomRun) key() []byte { return tagged(pick(r, "a", "b", "c")) }

// operate does what a client or an operator might do next.
func (r *randomRun) operate() {
	from, to, at, key := r.ends()[0], r.ends()[1], Clock{Now: r.now}, r.key()
	openSlot, open := r.state.OpenSlotOf(testSlot)
	owner, _ := r.state.Owner(testSlot)
	switch what := r.random.IntN(16); {
	case owner.ID != source:
	case open && what < 4:
		r.migrate(from, openSlot, tagged("a"), key)
	case open && what == 4 && !to.Returns(testSlot):
		to.Return(at, openSlot, func(error) {})
	case open && what == 5:
		r.toggle()
	case open:
		to.Locate(at, testSlot, key)
	case what < 8 && !from.Frozen.Contains(testSlot):
		from.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: key, Value: []byte("1")})
	case r.state.MigrationOf(testSlot) != nil:
	case what == 8:
		// A node deletes what an atomic migration has left before it uses the slot again.
		to.space.Apply(keyspace.Mutation{Kind: keyspace.FlushSlot, Slot: testSlot})
		r.toggle()
	case what == 9:
		r.beginAtomic()
	}
}

// migrate does what MIGRATE does: it waits for all its keys, and sends those that the node has.
func (r *randomRun) migrate(from *end, openSlot topology.OpenSlot, keys ...[]byte) {
	var present [][]byte
	for _, key := range keys {
		here := from.has(string(key))
		if from.Waits(testSlot, key, here, true) {
			return
		}
		if here {
			present = append(present, key)
		}
	}
	if len(present) > 0 {
		from.MigrateKeys(Clock{Now: r.now}, openSlot, present, time.Second, func(error) {})
	}
}

// disturb causes a fault at a node.
func (r *randomRun) disturb(e *end) {
	switch r.random.IntN(7) {
	case 0:
		r.start(topology.ShardID(e.id), e.space)
	case 1:
		e.cancel()
	case 2:
		e.CancelImports()
	case 3:
		e.logged.Durable = 0 // a gap in the log
	case 4:
		e.maxKeys = r.random.IntN(2)
	default:
		e.Evicting(testSlot)
		e.Apply(&keyspace.Mutation{Kind: keyspace.Delete, Slot: testSlot, Key: r.key()})
	}
}

// forge gives a node a message that fits its state in all that identifies a stream, with items,
// flags or an outcome that the protocol may not allow now.
func (r *randomRun) forge(e *end) {
	peer := r.ends()[0]
	if e == peer {
		peer = r.ends()[1]
	}
	var items []byte
	for range r.random.IntN(4) {
		seal := item(itemSeal, e.digest(e.Staged()).append(nil)...)
		items = append(items, pick(r, setItem(string(r.key()), "2"), item(itemPagesEnd), seal, item(itemResume), item(itemManifest))...)
	}
	var forged [][]byte
	for _, x := range e.exports {
		m := message{
			kind: pick(r, messageState, messageState, messageManifest), name: x.record.Name, attempt: x.record.Attempt,
			offset: pick(r, 0, x.out.acknowledged, x.out.highest, outOfMemory), flags: byte(r.random.IntN(flagFailed << 1)), data: items,
		}
		forged = append(forged, m.append(nil))
	}
	for _, i := range e.imports {
		m := message{
			kind: pick(r, messageData, messageData, messageManifestAck), name: i.record.Name, attempt: i.record.Attempt,
			offset: pick(r, 0, i.received), flags: flagAgain, data: items,
		}
		forged = append(forged, m.append(nil))
	}
	for _, t := range e.transfers {
		answer := keysAnswer{number: t.number, outcome: outcome(r.random.IntN(int(outcomes))), received: pick(r, 0, t.out.highest)}
		forged = append(forged, answer.append(nil))
	}
	for _, a := range e.arrivals {
		keys := keysMessage{
			number: a.number, floor: pick(r, 0, a.number), boot: e.boot, version: r.state.Version, openVersion: a.openSlot.Version,
			kind: pick(r, migrating, purging, returning), slot: testSlot, offset: pick(r, 0, a.received), data: items,
		}
		forged = append(forged, keys.append(nil))
	}
	if len(forged) > 0 {
		r.receive(packet{peer.id, e.id, pick(r, peer.boot, peer.boot, peer.boot+1), pick(r, forged...)})
	}
}

func TestIllegalTransitionPanics(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a transfer has deleted keys that it has not sent")
		}
	}()
	new(transfer).setPhase(transferDeleted)
}

// A receiver cannot have taken keys that were not sent. Believing it would delete their only copy.
func TestEarlyConfirmationIsRefused(test *testing.T) {
	withEnds(test, func(t *rapid.T, w *world, from, to *end) {
		from.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: tagged("a"), Value: []byte("1")})
		w.toggle()
		openSlot, _ := w.state.OpenSlotOf(testSlot)
		from.MigrateKeys(Clock{}, openSlot, [][]byte{tagged("a")}, 0, func(error) {})
		answer := keysAnswer{number: wire.RequestIDBase(from.boot) + 1, outcome: taken}
		if err := from.Receive(Clock{}, to.id, to.boot, answer.append(nil)); !isWireError(err) || !from.has(tag+"a") {
			t.Fatalf("%v; the source has the key: %t", err, from.has(tag+"a"))
		}
	})
}
